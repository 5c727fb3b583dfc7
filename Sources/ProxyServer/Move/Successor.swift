import ClusterModel
import NIOCore

/// The server connection that a session will move to. It is given the session's state, which is then read back and compared (PX15).
///
/// It may begin on the switchover's target while that is still a replica, because sessions survive a promotion.
final class Successor {
    enum State: Equatable {
        case working
        /// It has the last state that it was given, if any.
        case ready
        case failed(String)
    }

    let backend: RoutingTable.Backend
    private(set) var state: State = .working
    private(set) var login: SuccessorLogin?
    private(set) var hasUnnamedStatement: Bool = false
    /// From before any statement of the client on this connection.
    private(set) var code: CodeVersion?

    private let identity: SuccessorLogin.Identity
    private let host: LoopSessions
    private var onChange: (() -> Void)?
    private var ticket: MoveQueue.Ticket?
    private var wanted: SessionSnapshot?
    /// What has been compared and found equal.
    private var verified: SessionSnapshot?
    private var defaults: [SettingName: [UInt8]] = [:]

    /// - Parameter onChange: Called later, whenever `state` has become `ready` or `failed`.
    init(backend: RoutingTable.Backend, identity: SuccessorLogin.Identity, host: LoopSessions, onChange: @escaping () -> Void) {
        self.backend = backend
        self.identity = identity
        self.host = host
        self.onChange = onChange
        ticket = host.moves.enqueue(logIn)
    }

    func take(_ snapshot: SessionSnapshot) {
        wanted = snapshot
        if state == .ready, let conversation = login?.conversation { restore(in: conversation) }
    }

    /// A client waits for it.
    func hurry() { if let ticket { host.moves.hurry(ticket) } }

    /// Gives up the connection, which must be `ready`.
    func detach() -> Connection? {
        defer { close() }
        return login?.detach()
    }

    func close() {
        onChange = nil
        ticket?.release()
        login?.close()
    }

    private func logIn() {
        login?.close()
        verified = nil
        let kept: String = defaults.keys.map { String(decoding: $0, as: UTF8.self) }.sorted().joined(separator: ", ")
        login = SuccessorLogin(backend: backend, identity: identity, defaults: defaults, host: host, onReady: restore) { [self] reason in
            fail(kept.isEmpty ? reason : "\(reason) with its former default of \(kept)")
        }
    }

    private func fail(_ reason: String) {
        let report: (() -> Void)? = onChange
        close()
        state = .failed(reason)
        if let report { host.loop.later(report) }
    }

    private func restore(in conversation: Conversation) {
        guard let goal = wanted, goal != verified else { return becomeReady(conversation) }
        state = .working
        conversation.server?.inboxLimit = SessionMove.rowLimit
        guard let verified, (verified.settings, verified.names, verified.reported) == (goal.settings, goal.names, goal.reported) else {
            return restoreSettings(of: goal, in: conversation)
        }
        restoreStatements(of: goal, present: verified.statements, in: conversation)
    }

    private func restoreSettings(of goal: SessionSnapshot, in conversation: Conversation) {
        let discard: [Message] = [ExtendedQuery.parse(text: Array("DISCARD ALL".utf8))] + ExtendedQuery.run() + [ExtendedQuery.sync]
        // A short `statement_timeout` is in force for the assignments that follow it, unless it is raised for the transaction.
        let assign: String = "SELECT pg_catalog.set_config($1, $2, false), pg_catalog.set_config('statement_timeout', '5s', true)"
        let assignments: [Message] =
            [ExtendedQuery.parse(text: Array(assign.utf8))] + goal.settings.assignments.flatMap { ExtendedQuery.run(parameters: $0) }
        let names: Set<SettingName> = goal.names.union(goal.settings.customNames)
        let groups: [[Message]] = [
            (verified == nil ? [] : discard) + assignments + [ExtendedQuery.sync],
            SessionSnapshot.reading(names: names, unloggedRelations: []),
        ]
        conversation.requests(groups) { [self] answers in
            let error: String? = answers[0].error ?? answers[1].error
            guard error == nil, let found = SessionSnapshot(names: names, rows: answers[1].rows.dropLast()) else {
                return fail("its settings or its role could not be restored (SQLSTATE \(error ?? "XX000"))")
            }
            code = CodeVersion(row: answers[1].rows.last)
            guard found.obstacle == nil, found.statements.isEmpty else { return fail("a new session does not begin empty") }
            switch goal.settings.compare(with: found.settings, asked: names) {
            case .differs(let reason): fail(reason)
            case .needsDefaults(let values): logInAgain(with: values)
            case .equal:
                if let name = goal.reported.firstDifference(from: login?.reported ?? ReportedParameters()) {
                    return fail(SessionSettings.difference(in: Array(name.utf8)))
                }
                restoreStatements(of: goal, present: [], in: conversation)
            }
        }
    }

    /// `SET` would give the same values, but `RESET` and `DISCARD ALL` would then go back to the new defaults.
    private func logInAgain(with values: [SettingName: [UInt8]]) {
        if let tried = values.keys.first(where: { defaults[$0] != nil }) { return fail(SessionSettings.difference(in: tried)) }
        defaults.merge(values) { $1 }
        logIn()
    }

    private func restoreStatements(of goal: SessionSnapshot, present: [SessionSnapshot.Statement], in conversation: Conversation) {
        var obsolete: [[UInt8]: SessionSnapshot.Statement] = Dictionary(present.map { ($0.name, $0) }) { $1 }
        let added: [SessionSnapshot.Statement] = goal.statements.filter { statement in
            guard obsolete[statement.name] == statement else { return true }
            obsolete[statement.name] = nil
            return false
        }
        let named: [Message] =
            obsolete.keys.map { ExtendedQuery.close(name: $0) } + added.flatMap { $0.preparation + [ExtendedQuery.describe(name: $0.name)] }
        let unnamed: [Message] =
            goal.unnamed.map { [Message(kind: Message.Frontend.parse, body: ByteBuffer(bytes: $0.parse)), ExtendedQuery.describe()] } ?? []
        let groups: [[Message]] = [
            named.isEmpty ? [] : ExtendedQuery.transaction(named, after: ExtendedQuery.timeouts),
            unnamed.isEmpty
                ? [ExtendedQuery.close(), ExtendedQuery.sync] : ExtendedQuery.transaction(unnamed, after: ExtendedQuery.timeouts),
        ]
        conversation.requests(groups) { [self] answers in
            if let error = answers[0].error { return fail("a prepared statement could not be prepared again (SQLSTATE \(error))") }
            guard answers[0].descriptions == added.map(\.description) else {
                return fail("a prepared statement would have other parameters or results")
            }
            // Hardly any unnamed statement is used again, so the session ends only if this one is.
            hasUnnamedStatement = goal.unnamed != nil && answers[1].descriptions.first == goal.unnamed?.description
            verified = goal
            restore(in: conversation)
        }
    }

    private func becomeReady(_ conversation: Conversation) {
        guard state != .ready else { return }
        state = .ready
        conversation.server?.inboxLimit = ProxyLoop.readSize
        ticket?.release()
        awaitEnd(conversation)
        if let onChange { host.loop.later(onChange) }
    }

    private func awaitEnd(_ conversation: Conversation) {
        conversation.awaitServer { message in
            if message.kind == Message.Backend.error { conversation.fail(.serverError(message)) } else { self.awaitEnd(conversation) }
        }
    }
}
