import ClusterModel
import NIOCore

/// Follows the bytes that a logical consumer has got, so that the proxy can add a keepalive where the server could have sent one (PX19).
///
/// - Source: PostgreSQL manual, "Streaming Replication Protocol".
struct StreamWatch {
    private static let keepalive: UInt8 = UInt8(ascii: "k")
    /// PostgreSQL counts from 2000-01-01.
    private static let epochMilliseconds: Int64 = 946_684_800_000

    private var walk: MessageWalk = MessageWalk()
    /// From CopyBothResponse to the end of the stream. In the COPY of a table, a keepalive would be a row.
    private var isStreaming: Bool = false
    private var hasNews: Bool = false
    /// The first bytes of the CopyData that is passing: its type and position.
    private var head: (type: UInt8, position: UInt64, length: Int) = (0, 0, 0)
    /// Safety: consumers confirm the position of a keepalive, so only one that the server has named in its own is repeated.
    private var position: UInt64 = 0

    /// The bytes that the stream's present message still needs, as far as its header has told; 0 between two messages.
    var missingCount: Int { isStreaming && walk.isInside ? max(1, walk.rest) : 0 }

    mutating func note(_ bytes: UnsafeRawBufferPointer) {
        var walk: MessageWalk = self.walk
        walk.pass(bytes) { kind, body, isLast in note(kind: kind, piece: body, isLast: isLast) }
        (self.walk, hasNews) = (walk, true)
    }

    private mutating func note(kind: UInt8, piece: UnsafeRawBufferPointer, isLast: Bool) {
        switch kind {
        case Message.Backend.copyData:
            for byte in piece.prefix(9 - head.length) {
                if head.length == 0 { head.type = byte } else { head.position = head.position << 8 | UInt64(byte) }
                head.length += 1
            }
            guard isLast else { return }
            if isStreaming, head.type == Self.keepalive { position = head.position }
            head = (0, 0, 0)
        case Message.Backend.notice, Message.Backend.parameterStatus: break
        default: (isStreaming, position) = (kind == Message.Backend.copyBoth, 0)
        }
    }

    /// It asks for a reply, because the server's own requests are held, and `wal_sender_timeout` runs too.
    ///
    /// - Returns: nil if the consumer has got something since the last call, or expects no keepalive here.
    mutating func takeKeepalive(now: WallTime) -> Message? {
        guard !exchange(&hasNews, with: false), isStreaming, !walk.isInside else { return nil }
        var body: ByteBuffer = ByteBuffer(integer: Self.keepalive)
        body.writeMultipleIntegers(position, (now.milliseconds - Self.epochMilliseconds) * 1_000, UInt8(1))
        return Message(kind: Message.Backend.copyData, body: body)
    }
}
