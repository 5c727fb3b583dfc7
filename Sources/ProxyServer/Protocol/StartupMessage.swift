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

    /// Names with a dot among the parameters, and in `options`.
    var customSettings: [SettingName] {
        guard packet.withUnsafeReadableBytes({ $0.dropFirst(8).contains(UInt8(ascii: ".")) }) else { return [] }
        let strings: [ByteBufferView] = packet.readableBytesView.dropFirst(8).split(separator: 0, omittingEmptySubsequences: false)
        return stride(from: 0, to: strings.count - 1, by: 2).flatMap { index -> [SettingName] in
            guard strings[index].elementsEqual("options".utf8) else { return [Array(strings[index])] }
            return strings[index + 1].split(separator: 32).map { word in
                let name: ByteBufferView = word.prefix { $0 != UInt8(ascii: "=") }.dropFirst(word.first == UInt8(ascii: "-") ? 2 : 0)
                return name.map { $0 == UInt8(ascii: "-") ? UInt8(ascii: "_") : $0 }
            }
        }.filter { $0.contains(UInt8(ascii: ".")) }
    }

    /// A later parameter wins over an earlier one, and over `options`.
    func packet(adding settings: [SettingName: [UInt8]]) -> ByteBuffer {
        guard !settings.isEmpty, let version = packet.getInteger(at: packet.readerIndex + 4, as: UInt32.self) else { return packet }
        let added: [UInt8] = settings.flatMap { $0.key + [0] + $0.value + [0] }
        return StartupPacket.encode(code: version, body: packet.readableBytesView.dropFirst(8).dropLast() + added + [0])
    }

    /// A value that is neither "database" nor a Boolean is refused by the server.
    private static func replication(_ value: String) -> Replication {
        if value == "database" { return .logical }
        let text: String = value.lowercased()
        let isTrue: Bool = !text.isEmpty && ("true".hasPrefix(text) || "yes".hasPrefix(text) || text == "on" || text == "1")
        return isTrue ? .physical : .none
    }
}
