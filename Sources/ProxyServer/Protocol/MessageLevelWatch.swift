import NIOCore

/// Notices that a client may have raised `client_min_messages` so far that the server sends no warnings (PX18).
///
/// Every mention of the name counts, unless the next word is a level that shows them. A false alarm only costs time.
struct MessageLevelWatch {
    private(set) var mayHideWarnings: Bool = false
    private var name: NameSearch = NameSearch(name: "_min_messages")
    /// The first four bytes of the word behind the name, in lower case.
    private var word: UInt32 = 0

    /// - Parameter isText: The message is SQL, where a name without a value sets nothing.
    mutating func note(piece: UnsafeRawBufferPointer, isLast: Bool, isText: Bool) {
        guard !mayHideWarnings else { return }
        var index: Int = 0
        while index < piece.count {
            guard name.isFound else {
                name.advance(in: piece, index: &index)
                continue
            }
            let byte: UInt8 = NameSearch.lowercased(byte: piece[index])
            index += 1
            if (0x61...0x7A).contains(byte) || (0x30...0x39).contains(byte) {
                if word >> 24 == 0 { word = word << 8 | UInt32(byte) }
            } else if word != 0 {
                endWord()
            }
        }
        guard isLast else { return }
        if word != 0 { endWord() }
        if name.isFound, !isText { mayHideWarnings = true }
        name.reset()
    }

    private mutating func endWord() {
        let first: String = String(decoding: withUnsafeBytes(of: word.bigEndian) { Array($0.drop { $0 == 0 }) }, as: UTF8.self)
        word = 0
        guard first != "to" else { return }
        name.reset()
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
