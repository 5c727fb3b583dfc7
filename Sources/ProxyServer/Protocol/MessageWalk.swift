/// Follows one direction of a session from message to message, without keeping any.
///
/// - Source: PostgreSQL manual, "Overview" of the protocol: a byte of type, four of length (itself included), the body.
struct MessageWalk {
    /// Bytes of the current body that are still to come.
    private(set) var rest: Int = 0
    private var kind: UInt8 = 0
    private var head: UInt64 = 0
    private var headBytes: Int = 0

    /// The last bytes were a part of a message only.
    var isInside: Bool { rest > 0 || headBytes > 0 }

    /// Calls `piece` for each part of a body, with the message's type. The last part of a message may be empty.
    @inline(__always)
    mutating func pass(_ bytes: UnsafeRawBufferPointer, piece: (_ kind: UInt8, _ body: UnsafeRawBufferPointer, _ isLast: Bool) -> Void) {
        var offset: Int = 0
        while offset < bytes.count {
            if rest == 0 {
                head = head << 8 | UInt64(bytes[offset])
                headBytes += 1
                offset += 1
                guard headBytes == 5 else { continue }
                kind = UInt8(truncatingIfNeeded: head >> 32)
                rest = max(0, Int(UInt32(truncatingIfNeeded: head)) - 4)
                (head, headBytes) = (0, 0)
            }
            let step: Int = min(rest, bytes.count - offset)
            rest -= step
            piece(kind, UnsafeRawBufferPointer(rebasing: bytes[offset..<(offset + step)]), rest == 0)
            offset += step
        }
    }
}
