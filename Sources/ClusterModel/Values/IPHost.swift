/// An IPv4 or IPv6 address. An IPv4-mapped IPv6 address is its IPv4 address.
package struct IPHost: Sendable, Hashable, TextCoded {
    package static let kindOfText: String = "an IP address"
    package static let loopback: IPHost = IPHost(exactly: [127, 0, 0, 1])
    /// 4 or 16, in network order.
    package let bytes: [UInt8]

    package static let mappedPrefix: [UInt8] = [UInt8](repeating: 0, count: 10) + [0xFF, 0xFF]

    package init?(bytes: [UInt8]) {
        guard bytes.count == 4 || bytes.count == 16 else { return nil }
        self.init(exactly: bytes.count == 16 && bytes.starts(with: IPHost.mappedPrefix) ? Array(bytes.suffix(4)) : bytes)
    }

    private init(exactly bytes: [UInt8]) { self.bytes = bytes }

    package init?(_ text: String) {
        guard let bytes = AddressText.bytes(of: text[...]) else { return nil }
        self.init(bytes: bytes)
    }

    /// Refuses a zone instead of dropping it.
    package init?(unzoned text: String) {
        guard !text.contains("%") else { return nil }
        self.init(text)
    }

    package var isIPv6: Bool { bytes.count == 16 }
    /// `0.0.0.0` or `::`: every address of the machine.
    package var isWildcard: Bool { bytes.allSatisfy { $0 == 0 } }
    package var isLoopback: Bool { bytes.count == 4 ? bytes[0] == 127 : bytes[15] == 1 && bytes[..<15].allSatisfy { $0 == 0 } }
    package var description: String { AddressText.text(of: bytes) }
}

/// Addresses and their text.
package enum AddressText {
    /// Dotted decimal, or IPv6 with an optional zone, which is dropped.
    package static func bytes(of text: Substring) -> [UInt8]? { text.contains(":") ? version6(text.prefix { $0 != "%" }) : version4(text) }

    /// PostgreSQL reads addresses with `getaddrinfo`, which also takes the forms of `inet_aton`: `10.1`, `010.0.0.1`, `0x7f000001`.
    package static func lenientBytes(of text: Substring) -> [UInt8]? {
        guard !text.contains(":") else { return bytes(of: text) }
        let parts: [Substring] = text.split(separator: ".", omittingEmptySubsequences: false)
        let numbers: [UInt32] = parts.compactMap { part in
            if part.hasPrefix("0x") || part.hasPrefix("0X") { return number(part.dropFirst(2), radix: 16) }
            return number(part, radix: part.hasPrefix("0") ? 8 : 10)
        }
        guard numbers.count == parts.count, parts.count <= 4, let last = numbers.last else { return nil }
        let leading: [UInt8] = numbers.dropLast().compactMap { UInt8(exactly: $0) }
        let rest: Int = 5 - parts.count
        guard leading.count == parts.count - 1, UInt64(last) >> (8 * rest) == 0 else { return nil }
        return leading + (0..<rest).reversed().map { UInt8(truncatingIfNeeded: last >> (8 * $0)) }
    }

    /// Digits only: no sign.
    package static func number(_ text: Substring, radix: Int) -> UInt32? {
        text.first == "+" || text.first == "-" ? nil : UInt32(text, radix: radix)
    }

    private static func version4(_ text: Substring) -> [UInt8]? {
        let parts: [Substring] = text.split(separator: ".", omittingEmptySubsequences: false)
        let bytes: [UInt8] = parts.compactMap { part in
            part.count > 1 && part.hasPrefix("0") ? nil : number(part, radix: 10).flatMap { UInt8(exactly: $0) }
        }
        return parts.count == 4 && bytes.count == 4 ? bytes : nil
    }

    private static func version6(_ text: Substring) -> [UInt8]? {
        guard let gap = text.firstRange(of: "::") else { return groups(text, isLast: true).flatMap { $0.count == 16 ? $0 : nil } }
        guard let head = groups(text[..<gap.lowerBound], isLast: false), let tail = groups(text[gap.upperBound...], isLast: true),
            head.count + tail.count <= 14
        else { return nil }
        return head + [UInt8](repeating: 0, count: 16 - head.count - tail.count) + tail
    }

    private static func groups(_ text: Substring, isLast: Bool) -> [UInt8]? {
        guard !text.isEmpty else { return [] }
        let parts: [Substring] = text.split(separator: ":", omittingEmptySubsequences: false)
        var bytes: [UInt8] = []
        for (index, part) in parts.enumerated() {
            if isLast, index == parts.count - 1, let embedded = version4(part) { return bytes + embedded }
            guard part.count <= 4, let value = number(part, radix: 16) else { return nil }
            bytes += [UInt8(value >> 8), UInt8(value & 0xFF)]
        }
        return bytes
    }

    /// - Source: RFC 5952.
    package static func text(of bytes: [UInt8]) -> String {
        guard bytes.count == 16 else { return bytes.map { String($0) }.joined(separator: ".") }
        let groups: [String] = stride(from: 0, to: 16, by: 2).map { String(Int(bytes[$0]) << 8 | Int(bytes[$0 + 1]), radix: 16) }
        let runs: [Range<Int>] = groups.indices.map { $0..<$0 + groups[$0...].prefix { $0 == "0" }.count }
        guard let gap = runs.max(by: { $0.count < $1.count }), gap.count > 1 else { return groups.joined(separator: ":") }
        return groups[..<gap.lowerBound].joined(separator: ":") + "::" + groups[gap.upperBound...].joined(separator: ":")
    }
}
