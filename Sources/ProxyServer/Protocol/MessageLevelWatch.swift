import Glibc
import NIOCore

/// Notices that a client may have raised `client_min_messages` so far that the server sends no warnings (PX18).
///
/// Every mention of the name counts, unless the next word is a level that shows them. A false alarm only costs time.
struct MessageLevelWatch {
    /// The name from its first underscore on, which `memchr` finds quickly.
    private static let name: StaticString = "_min_messages"

    private(set) var mayHideWarnings: Bool = false
    private var matched: Int = 0
    /// The first four bytes of the word behind the name, in lower case.
    private var word: UInt32 = 0

    /// - Parameter isText: The message is SQL, where a name without a value sets nothing.
    mutating func note(piece: UnsafeRawBufferPointer, isLast: Bool, isText: Bool) {
        guard !mayHideWarnings else { return }
        let length: Int = Self.name.utf8CodeUnitCount
        var index: Int = 0
        while index < piece.count, let base = piece.baseAddress {
            if matched == 0 {
                guard let found = memchr(base + index, 0x5F, piece.count - index) else { break }
                index = base.distance(to: UnsafeRawPointer(found))
            }
            let byte: UInt8 = (0x41...0x5A).contains(piece[index]) ? piece[index] | 0x20 : piece[index]
            index += 1
            if matched < length {
                matched = byte == Self.name.utf8Start[matched] ? matched + 1 : byte == 0x5F ? 1 : 0
            } else if (0x61...0x7A).contains(byte) || (0x30...0x39).contains(byte) {
                if word >> 24 == 0 { word = word << 8 | UInt32(byte) }
            } else if word != 0 {
                endWord()
            }
        }
        guard isLast else { return }
        if word != 0 { endWord() }
        if exchange(&matched, with: 0) == length, !isText { mayHideWarnings = true }
    }

    private mutating func endWord() {
        let first: String = String(decoding: withUnsafeBytes(of: word.bigEndian) { Array($0.drop { $0 == 0 }) }, as: UTF8.self)
        word = 0
        guard first != "to" else { return }
        matched = 0
        if !["warn", "noti", "log", "info", "debu", "defa"].contains(first) { mayHideWarnings = true }
    }
}

extension StartupMessage {
    /// In `options`, dashes may stand for the underscores.
    var mayHideWarnings: Bool {
        var level: MessageLevelWatch = MessageLevelWatch()
        let text: [UInt8] = packet.withUnsafeReadableBytes { $0.map { $0 == 0x2D ? 0x5F : $0 } }
        text.withUnsafeBytes { level.note(piece: $0, isLast: true, isText: true) }
        return level.mayHideWarnings
    }
}
