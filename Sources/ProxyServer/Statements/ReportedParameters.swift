import NIOCore

/// The values of a session's ParameterStatus messages, by which a driver reads and writes dates, strings and encodings.
struct ReportedParameters: Equatable {
    /// They describe the server, and may differ after a move.
    private static let ofServer: Set<String> = ["server_version", "in_hot_standby"]
    /// Limit: PostgreSQL 18 reports 15, in some 400 bytes.
    private static let byteLimit: Int = 65_536
    private static let escapes: [UInt8] = Array("standard_conforming_strings\0off\0".utf8)

    /// The bodies of the messages, one for each name. Most sessions never change or compare them, so a login only appends.
    private var bodies: [UInt8] = []
    /// `standard_conforming_strings` is off.
    private(set) var escapesEverywhere: Bool = false

    /// PostgreSQL reports canonical names, except that it keeps the alias `UNICODE`.
    var clientEncoding: String {
        let name = String(decoding: values["client_encoding"] ?? [], as: UTF8.self)
        return name == "UNICODE" ? "UTF8" : name
    }

    private var values: [String: [UInt8]] { Self.values(in: bodies) }

    private static func values(in bodies: [UInt8]) -> [String: [UInt8]] {
        let parts: [ArraySlice<UInt8>] = bodies.split(separator: 0, omittingEmptySubsequences: false)
        return stride(from: 0, to: parts.count - 2, by: 2).reduce(into: [:]) { values, index in
            values[String(decoding: parts[index], as: UTF8.self)] = Array(parts[index + 1])
        }
    }

    mutating func noteAtLogin(_ body: ByteBuffer) {
        guard bodies.count < Self.byteLimit else { return }
        if bodies.isEmpty { bodies.reserveCapacity(480) }
        body.withUnsafeReadableBytes { bytes in
            bodies += bytes
            if bytes.count == Self.escapes.count, bytes.elementsEqual(Self.escapes) { escapesEverywhere = true }
        }
    }

    /// - Returns: The parameter's name if its value has changed.
    @discardableResult
    mutating func note(_ body: [UInt8]) -> String? {
        var values: [String: [UInt8]] = values
        guard let (name, value) = Self.values(in: body).first, values[name] != nil || bodies.count < Self.byteLimit,
            values.updateValue(value, forKey: name) != value
        else { return nil }
        bodies = values.sorted { $0.key < $1.key }.flatMap { Array($0.key.utf8) + [0] + $0.value + [0] }
        if name == "standard_conforming_strings" { escapesEverywhere = body == Self.escapes }
        return name
    }

    func firstDifference(from other: ReportedParameters) -> String? {
        let others: [String: [UInt8]] = other.values
        return values.filter { !Self.ofServer.contains($0.key) && $0.value != others[$0.key] }.keys.min()
    }

    /// What a client that knows `old` must be told. A new primary reports `in_hot_standby` itself, with its next answer.
    func announcement(after old: ReportedParameters) -> Message? {
        guard let version = values["server_version"], version != old.values["server_version"] else { return nil }
        return Message(kind: Message.Backend.parameterStatus, body: ByteBuffer(bytes: Array("server_version".utf8) + [0] + version + [0]))
    }
}
