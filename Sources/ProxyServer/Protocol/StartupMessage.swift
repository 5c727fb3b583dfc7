import NIOCore

/// Who a client says it is. The packet reaches the server unchanged, so it must be read exactly as the server reads it (PX11).
struct StartupMessage {
    enum Replication { case none, physical, logical }

    /// PostgreSQL cuts names to NAMEDATALEN - 1 bytes.
    private static let nameLimit: Int = 63

    let packet: ByteBuffer
    let user: String
    let database: String
    let replication: Replication

    init(packet: ByteBuffer) throws(ProxyRefusal) {
        self.packet = packet
        var values: [String: ByteBufferView] = [:]
        var rest: ByteBufferView = packet.readableBytesView.dropFirst(8)
        while let nameEnd = rest.firstIndex(of: 0), nameEnd > rest.startIndex {
            guard let valueEnd = rest[(nameEnd + 1)...].firstIndex(of: 0) else { throw .malformed("a parameter has no value") }
            let name: String = String(decoding: rest[..<nameEnd], as: UTF8.self)
            if name == "user" || name == "database" || name == "replication" {
                // The server combines repeated parameters in ways that differ between them.
                guard values.updateValue(rest[(nameEnd + 1)..<valueEnd], forKey: name) == nil else {
                    throw .malformed("parameter \"\(name)\" is repeated")
                }
            }
            rest = rest[(valueEnd + 1)...]
        }
        let name: (String) -> String = { key in values[key].map { String(decoding: $0.prefix(Self.nameLimit), as: UTF8.self) } ?? "" }
        user = name("user")
        database = name("database").isEmpty ? user : name("database")
        replication = Self.replication(name("replication"))
    }

    /// A value that is neither "database" nor a Boolean is refused by the server.
    private static func replication(_ value: String) -> Replication {
        if value == "database" { return .logical }
        let text: String = value.lowercased()
        let isTrue: Bool = !text.isEmpty && ("true".hasPrefix(text) || "yes".hasPrefix(text) || text == "on" || text == "1")
        return isTrue ? .physical : .none
    }
}
