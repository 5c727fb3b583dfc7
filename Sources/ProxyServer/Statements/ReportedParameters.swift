import NIOCore

/// The values of a session's ParameterStatus messages, by which a driver reads and writes dates, strings and encodings.
struct ReportedParameters: Equatable {
    /// They describe the server, and may differ after a move.
    private static let ofServer: Set<String> = ["server_version", "in_hot_standby"]
    /// Limit: PostgreSQL 18 reports 15.
    private static let limit: Int = 64

    private var values: [String: [UInt8]] = [:]
    /// `standard_conforming_strings` is off.
    private(set) var escapesEverywhere: Bool = false

    /// - Returns: The parameter's name if its value has changed.
    @discardableResult
    mutating func note(_ body: [UInt8]) -> String? {
        let parts: [ArraySlice<UInt8>] = body.split(separator: 0, maxSplits: 2, omittingEmptySubsequences: false)
        guard parts.count == 3 else { return nil }
        let (name, value): (String, [UInt8]) = (String(decoding: parts[0], as: UTF8.self), Array(parts[1]))
        guard values[name] != value, values[name] != nil || values.count < Self.limit else { return nil }
        values[name] = value
        if name == "standard_conforming_strings" { escapesEverywhere = value.elementsEqual("off".utf8) }
        return name
    }

    func firstDifference(from other: ReportedParameters) -> String? {
        values.keys.filter { !Self.ofServer.contains($0) && values[$0] != other.values[$0] }.min()
    }

    /// What a client that knows `old` must be told. A new primary reports `in_hot_standby` itself, with its next answer.
    func announcement(after old: ReportedParameters) -> Message? {
        guard let version = values["server_version"], version != old.values["server_version"] else { return nil }
        return Message(kind: Message.Backend.parameterStatus, body: ByteBuffer(bytes: Array("server_version".utf8) + [0] + version + [0]))
    }
}
