/// Where a machine is: an IP address or a host name, without a port.
package struct HostAddress: Sendable, Hashable, CustomStringConvertible {
    /// Without brackets, also for IPv6.
    package let text: String

    package static let loopback = HostAddress(bare: "127.0.0.1")

    /// nil when `text` has the form of neither an address nor a host name; IPv6 may stand in brackets.
    ///
    /// Labels may be numbers, as in `10.0.1`: whoever types a command may have a resolver that knows them.
    package init?(_ text: String) {
        let isBracketed = text.hasPrefix("[") && text.hasSuffix("]")
        let bare = isBracketed ? String(text.dropFirst().dropLast()) : text
        let isIPv6 = bare.utf8.count { $0 == UInt8(ascii: ":") } > 1 && bare.utf8.allSatisfy(HostAddress.isPartOfIPv6)
        guard isIPv6 || (!isBracketed && HostAddress.isHostName(bare)), bare.utf8.count <= 253 else { return nil }
        self.init(bare: bare)
    }

    private init(bare text: String) { self.text = text }

    package var description: String { text }

    /// Digits where an address was meant, such as `10.0.1.300`: a file is refused for it before anybody waits for an answer.
    package var isMistyped: Bool {
        guard IPHost(text) == nil else { return false }
        return text.contains(":") || text.split(separator: ".").last?.utf8.allSatisfy { (48...57).contains($0) } == true
    }

    /// - Source: RFC 1123, section 2.1.
    private static func isHostName(_ text: String) -> Bool {
        text.split(separator: ".", omittingEmptySubsequences: false).allSatisfy { label in
            (1...63).contains(label.utf8.count) && label.first != "-" && label.last != "-" && label.utf8.allSatisfy(isNameByte)
        }
    }

    private static func isNameByte(_ byte: UInt8) -> Bool {
        (48...57).contains(byte) || (65...90).contains(byte) || (97...122).contains(byte)
            || byte == UInt8(ascii: "-") || byte == UInt8(ascii: "_")
    }

    private static func isPartOfIPv6(_ byte: UInt8) -> Bool {
        (48...58).contains(byte) || (65...70).contains(byte) || (97...102).contains(byte) || byte == UInt8(ascii: ".")
    }
}

/// A host and a port: `10.0.1.1:8300`, `[::1]:8300`, `node1:8300` (Q08).
package struct HostAndPort: Sendable, Hashable, CustomStringConvertible {
    package var host: HostAddress
    package var port: TCPPort

    /// nil when `text` is not `HOST`, `HOST:PORT`, an IPv6 address or `[IPV6]:PORT`.
    package init?(_ text: String, defaultPort: TCPPort) {
        if let host = HostAddress(text) {
            (self.host, port) = (host, defaultPort)
            return
        }
        guard let colon = text.lastIndex(of: ":"), let host = HostAddress(String(text[..<colon])),
            let port = TCPPort(text[text.index(after: colon)...])
        else { return nil }
        (self.host, self.port) = (host, port)
    }

    package var description: String { host.text.contains(":") ? "[\(host.text)]:\(port)" : "\(host.text):\(port)" }
}
