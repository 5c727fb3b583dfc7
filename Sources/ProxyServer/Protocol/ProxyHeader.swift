import ClusterModel
import NIOCore

/// The header by which a load balancer names the real client (PX12).
///
/// - Source: HAProxy, "The PROXY protocol", versions 1 and 2.
enum ProxyHeader: Equatable {
    case incomplete
    /// `client` is nil for the load balancer's own connections, such as health checks.
    case complete(client: Endpoint?, length: Int)
    case malformed

    private static let textSignature: [UInt8] = Array("PROXY ".utf8)
    private static let textLimit: Int = 107
    private static let binarySignature: [UInt8] = [13, 10, 13, 10, 0, 13, 10, 81, 85, 73, 84, 10]
    /// Limit: load balancers append a few hundred bytes of extensions at most.
    private static let binaryLimit: Int = 4_096

    static func parse(_ buffer: ByteBuffer) -> ProxyHeader {
        let bytes: [UInt8] = Array(buffer.readableBytesView.prefix(16 + binaryLimit))
        if bytes.starts(with: textSignature) { return parseText(bytes) }
        if bytes.starts(with: binarySignature) { return parseBinary(bytes) }
        return textSignature.starts(with: bytes) || binarySignature.starts(with: bytes) ? .incomplete : .malformed
    }

    private static func parseText(_ bytes: [UInt8]) -> ProxyHeader {
        guard let end = bytes.prefix(textLimit).firstIndex(of: 10) else { return bytes.count < textLimit ? .incomplete : .malformed }
        guard bytes[end - 1] == 13 else { return .malformed }
        let words: [String] = bytes[..<(end - 1)].split(separator: 32).map { String(decoding: $0, as: UTF8.self) }
        if words.count > 1, words[1] == "UNKNOWN" { return .complete(client: nil, length: end + 1) }
        guard words.count == 6, words[1] == "TCP4" || words[1] == "TCP6", let host = IPHost(words[2]), let port = UInt16(words[4]) else {
            return .malformed
        }
        return .complete(client: Endpoint(host: host, port: Int(port)), length: end + 1)
    }

    private static func parseBinary(_ bytes: [UInt8]) -> ProxyHeader {
        guard bytes.count >= 16 else { return .incomplete }
        let size: Int = Int(bytes[14]) << 8 | Int(bytes[15])
        guard bytes[12] == 0x20 || bytes[12] == 0x21, size <= binaryLimit else { return .malformed }
        guard bytes.count >= 16 + size else { return .incomplete }
        guard bytes[12] == 0x21, bytes[13] == 0x11 || bytes[13] == 0x21 else { return .complete(client: nil, length: 16 + size) }
        let width: Int = bytes[13] == 0x11 ? 4 : 16
        guard size >= 2 * width + 4, let host = IPHost(bytes: Array(bytes[16..<(16 + width)])) else { return .malformed }
        let port: Int = Int(bytes[16 + 2 * width]) << 8 | Int(bytes[17 + 2 * width])
        return .complete(client: Endpoint(host: host, port: port), length: 16 + size)
    }
}
