import NIOCore

/// Keeps what the server cannot tell about a session, from the messages that pass (PX15).
///
/// After a move it also finds the requests whose answer may depend on something that was not compared.
final class StatementWatcher {
    enum UnnamedStatement: Equatable {
        case none
        /// The body of its Parse message.
        case known([UInt8])
        case unknown
    }

    /// Limit: bytes that are kept of a message, and statements with a setting's name among their parameters.
    private static let messageLimit: Int = 65_536
    private static let statementLimit: Int = 1_024
    private static let literalParameters: Set<String> = ["TimeZone", "DateStyle", "IntervalStyle", "standard_conforming_strings"]

    /// Of all statements so far.
    private(set) var findings: SQLFindings = SQLFindings()
    /// A later request may still bind it.
    private(set) var unnamed: UnnamedStatement = .none
    /// What ParameterStatus messages have told the client.
    private(set) var reported: ReportedParameters
    /// A literal of a prepared statement may mean something else now than when it was parsed.
    private(set) var hasOutdatedLiterals: Bool = false
    /// Why no further request may reach the server.
    private(set) var doubt: String?
    /// The client has sent something since this was last cleared.
    var hasNews: Bool = true

    private let onNewName: (SettingName) -> Void
    /// The custom settings whose values are certain; nil until the session has moved.
    private var compared: Set<SettingName>?
    private var isUnnamedLost: Bool = false
    private var hasPreparedLiteral: Bool = false
    private var unnamedFindings: SQLFindings = SQLFindings()
    private var boundNames: [[UInt8]: [SQLFindings.BoundName]] = [:]
    private var hasSeenError: Bool = false
    /// The server reports a new client encoding only after the next Sync, and not at all if it has been reset by then.
    private var isEncodingUnreported: Bool = false
    /// The beginning of the message that is passing, in each direction.
    private var request: [UInt8] = []
    private var answer: [UInt8] = []
    private var isRequestCut: Bool = false
    private var scanner: SQLScanner?
    /// Zero bytes of the present Parse or Query message.
    private var terminators: Int = 0

    /// - Parameter onNewName: Gets each custom setting that the session names for the first time.
    init(reported: ReportedParameters, onNewName: @escaping (SettingName) -> Void = { _ in }) {
        self.reported = reported
        self.onNewName = onNewName
    }

    func noteStartup(names: [SettingName]) { for name in names { findings.note(name: name, isRead: true) } }

    func noteMove(compared names: Set<SettingName>, hasUnnamedStatement: Bool) {
        compared = compared ?? names
        guard !hasUnnamedStatement, unnamed != .none else { return }
        (unnamed, isUnnamedLost) = (.unknown, true)
    }

    // MARK: From the server

    func noteAnswer(kind: UInt8, piece: UnsafeRawBufferPointer, isLast: Bool) {
        switch kind {
        case Message.Backend.parameterStatus:
            if answer.count < Self.messageLimit { answer += piece }
            if isLast { noteParameterStatus(exchange(&answer, with: [])) }
        case Message.Backend.error:
            hasSeenError = true
            guard compared != nil else { return }
            if answer.count < Self.messageLimit { answer += piece }
            if isLast { noteErrorAfterMove(Message(kind: kind, body: ByteBuffer(bytes: exchange(&answer, with: [])))) }
        // After an error the server skips messages, so the last Parse may not have replaced the unnamed statement.
        case Message.Backend.ready: if exchange(&hasSeenError, with: false), unnamed != .none { unnamed = .unknown }
        default: break
        }
    }

    /// Nothing tells whether the old session had a value, and nothing can give one to the new session. 55000 is
    /// object_not_in_prerequisite_state, and the routine's name is not translated.
    private func noteErrorAfterMove(_ error: Message) {
        guard error.errorField("C") == "55000", ["currval_oid", "lastval"].contains(error.errorField("R")) else { return }
        doubt = "the values of currval and lastval did not move to the new primary"
    }

    func noteParameterStatus(_ body: [UInt8]) {
        guard let name = reported.note(body) else { return }
        if Self.literalParameters.contains(name) { noteChangeOfLiterals() }
        if name == "client_encoding" { noteChangeOfEncoding() }
    }

    private func noteChangeOfEncoding() {
        if case .known(let body) = unnamed, body.contains(where: { $0 >= 128 }) { unnamed = .unknown }
        // In a pipeline, the report comes after statements that already used the new encoding.
        if findings.mayBeMisread(clientEncoding: reported.clientEncoding) { findings.obstacle = .encoding }
    }

    private func noteChangeOfLiterals() {
        hasOutdatedLiterals = hasOutdatedLiterals || hasPreparedLiteral
        if unnamed != .none, unnamedFindings.hasSettingDependentLiteral { unnamed = .unknown }
    }

    // MARK: From the client

    func noteRequest(kind: UInt8, piece: UnsafeRawBufferPointer, isLast: Bool) {
        if kind != Message.Frontend.flush { hasNews = true }
        switch kind {
        case Message.Frontend.query: scan(piece, textAfter: 0)
        case Message.Frontend.parse:
            scan(piece, textAfter: 1)
            keep(piece)
        case Message.Frontend.bind, Message.Frontend.describe, Message.Frontend.close:
            guard isUnnamedLost || !boundNames.isEmpty else { return }
            keep(piece)
        case Message.Frontend.sync:
            isEncodingUnreported = false
            return
        case Message.Frontend.functionCall:
            findings.obstacle = .fastPath
            return
        default: return
        }
        guard isLast else { return }
        endRequest(kind: kind)
        (request, isRequestCut, scanner, terminators) = ([], false, nil, 0)
    }

    private func keep(_ piece: UnsafeRawBufferPointer) {
        let room: Int = Self.messageLimit - request.count
        request += UnsafeRawBufferPointer(rebasing: piece.prefix(room))
        if piece.count > room { isRequestCut = true }
    }

    /// - Parameter strings: How many strings precede the SQL in the message.
    private func scan(_ piece: UnsafeRawBufferPointer, textAfter strings: Int) {
        if scanner == nil {
            scanner = SQLScanner(source: strings == 0 ? .statement : .preparedStatement, escapesEverywhere: reported.escapesEverywhere)
        }
        var offset: Int = 0
        while offset < piece.count, terminators <= strings {
            let end: Int = piece[offset...].firstIndex(of: 0) ?? piece.count
            if terminators == strings { scanner?.read(UnsafeRawBufferPointer(rebasing: piece[offset..<end])) }
            if end < piece.count { terminators += 1 }
            offset = end + 1
        }
    }

    private func endRequest(kind: UInt8) {
        switch kind {
        case Message.Frontend.query, Message.Frontend.parse:
            guard let found = scanner?.finish() else { return }
            if kind == Message.Frontend.parse { noteParse(found) } else { (unnamed, isUnnamedLost) = (.none, false) }
            if found.prepares, found.hasSettingDependentLiteral { hasPreparedLiteral = true }
            add(found)
            if kind == Message.Frontend.query { isEncodingUnreported = false }
        case Message.Frontend.bind: noteBind()
        case Message.Frontend.describe: if request.starts(with: [UInt8(ascii: "S"), 0]) { noteUseOfUnnamed() }
        default: if request.first == UInt8(ascii: "S") { boundNames[Array(request.dropFirst().prefix { $0 != 0 })] = nil }
        }
    }

    private func noteParse(_ found: SQLFindings) {
        let name: [UInt8] = Array(request.prefix { $0 != 0 })
        if name.isEmpty {
            (unnamed, isUnnamedLost, unnamedFindings) = (isRequestCut || found.hasClockLiteral ? .unknown : .known(request), false, found)
        } else if found.hasSettingDependentLiteral {
            hasPreparedLiteral = true
        }
        guard !found.bound.isEmpty || !boundNames.isEmpty else { return }
        boundNames[name] = found.bound.isEmpty ? nil : found.bound
        guard boundNames.count > Self.statementLimit else { return }
        boundNames[name] = nil
        add(names: found.bound, values: [])
    }

    private func noteBind() {
        var body: ByteBuffer = ByteBuffer(bytes: request.drop { $0 != 0 }.dropFirst())
        let name: [UInt8] = Array(body.readableBytesView.prefix { $0 != 0 })
        if name.isEmpty { noteUseOfUnnamed() }
        guard let names = boundNames[name] else { return }
        _ = body.readSlice(length: name.count + 1)
        let formatCount: UInt16 = body.readInteger() ?? 0
        _ = body.readSlice(length: 2 * Int(formatCount))
        add(names: names, values: body.readValues())
    }

    private func noteUseOfUnnamed() {
        if isUnnamedLost { doubt = "its unnamed prepared statement did not move to the new primary" }
    }

    private func add(names: [SQLFindings.BoundName], values: [[UInt8]?]) {
        var found: SQLFindings = SQLFindings()
        for name in names {
            if values.indices.contains(name.index) {
                found.note(name: values[name.index] ?? [], isRead: name.isRead)
            } else {
                found.noteComputedName(isRead: name.isRead)
            }
        }
        add(found)
    }

    private func add(_ found: SQLFindings) {
        if found.changesLiterals { noteChangeOfLiterals() }
        for name in found.changed where !findings.changed.contains(name) { onNewName(name) }
        for name in found.read where !findings.read.contains(name) { onNewName(name) }
        findings.add(found)
        // An unknown encoding counts as one of the worst.
        let mayBeMisread = found.mayBeMisread(clientEncoding: isEncodingUnreported ? "SJIS" : reported.clientEncoding)
        if found.changesEncoding { isEncodingUnreported = true }
        if mayBeMisread { findings.obstacle = .encoding }
        guard let compared else { return }
        if mayBeMisread {
            doubt = "it has \(SQLFindings.Obstacle.encoding.rawValue), after its move to the new primary"
        } else if let changed = found.changedByMove {
            doubt = "it has \(changed.rawValue), after its move to the new primary"
        } else if found.readsComputedName {
            doubt = "it reads a setting whose name is computed, which may not have moved to the new primary"
        } else if let name = found.read.first(where: { !compared.contains($0) && !findings.changed.contains($0) }) {
            doubt =
                "it reads the setting \"\(String(decoding: name, as: UTF8.self))\", which was not known when it moved to the new primary"
        }
    }
}
