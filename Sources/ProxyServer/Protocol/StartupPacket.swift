import NIOCore

/// The first packet of a client, read before a server is chosen (PX5).
///
/// - Source: PostgreSQL manual, "Message Formats": StartupMessage, SSLRequest, GSSENCRequest, CancelRequest.
package enum StartupPacket: Sendable, Hashable {
    /// Asks for protocol 3 with parameters; the server reads them.
    case session
    /// SSLRequest, which is answered with one byte.
    case sslRequest
    /// GSSENCRequest, likewise.
    case gssRequest
    /// Carries a process id and a secret that only the right server knows.
    case cancel
    /// Not PostgreSQL's: a `TunnelRequest` of another node's proxy.
    case tunnel

    package enum Parsed: Sendable, Hashable {
        /// More bytes are needed.
        case incomplete
        /// The packet fills the first `length` bytes.
        case complete(StartupPacket, length: Int)
        /// No packet but TLS from the first byte (`sslnegotiation=direct`, clients 17 and later).
        case encrypted
        /// Not PostgreSQL; the reason is for the client.
        case malformed(String)
    }

    /// PostgreSQL takes 10,000 bytes behind the length.
    package static let lengths = 8...10_004
    static let encryptionRequestLength = 8
    /// RFC 8446, 5.1: the type of a record with a handshake message. A length cannot begin with it.
    private static let handshakeRecord: UInt8 = 0x16
    static let cancelCode: UInt32 = 80_877_102
    static let sslCode: UInt32 = 80_877_103
    private static let gssCode: UInt32 = 80_877_104
    static let tunnelCode: UInt32 = 80_877_500
    /// 16 bytes; PostgreSQL 18 may use a key of up to 256 bytes.
    private static let cancelLengths = 16...268

    /// Judges the readable bytes without consuming them. Decides as soon as the header allows, so garbage is refused
    /// after eight bytes.
    package static func parse(_ bytes: ByteBuffer) -> Parsed {
        if bytes.readableBytesView.first == handshakeRecord { return .encrypted }
        guard let length = bytes.getInteger(at: bytes.readerIndex, as: UInt32.self).map(Int.init) else {
            return .incomplete
        }
        guard lengths.contains(length) else { return .malformed("length of startup packet is \(length)") }
        guard let code = bytes.getInteger(at: bytes.readerIndex + 4, as: UInt32.self) else { return .incomplete }
        guard let kind = kind(code: code, length: length) else {
            return .malformed("code \(code) of startup packet is unknown")
        }
        return bytes.readableBytes < length ? .incomplete : .complete(kind, length: length)
    }

    static func encode(code: UInt32, body: [UInt8] = []) -> ByteBuffer {
        var packet = ByteBuffer()
        packet.writeMultipleIntegers(UInt32(8 + body.count), code)
        packet.writeBytes(body)
        return packet
    }

    private static func kind(code: UInt32, length: Int) -> StartupPacket? {
        if code == cancelCode { return cancelLengths.contains(length) ? .cancel : nil }
        if code == sslCode { return length == encryptionRequestLength ? .sslRequest : nil }
        if code == gssCode { return length == encryptionRequestLength ? .gssRequest : nil }
        if code == tunnelCode { return .tunnel }
        return code >> 16 == 3 ? .session : nil
    }
}
