import AccessRules

/// Notices that a client names a function or view that reads a logical slot (PX19). Only sessions that could use one have it.
final class IndirectReadWatch {
    /// FNV-1a. A collision only costs time.
    private static let emptyHash: UInt64 = 0xCBF2_9CE4_8422_2325

    /// For as long as there are readers, because the statement may have been prepared.
    private(set) var readsSlot: Bool = false
    private var names: Set<UInt64> = []
    private var word: UInt64 = IndirectReadWatch.emptyHash

    /// - Parameter isLate: The client has sent requests, and may have prepared a call of a name that was not known then.
    func watch(for readers: [SlotReaders], isLate: Bool) {
        let spelled: [String] = readers.flatMap { $0.names ?? [] }
        let wanted: Set<UInt64> = Set(spelled.map { $0.utf8.reduce(Self.emptyHash, Self.hash) })
        if readers.contains(where: { $0.names == nil }) || (isLate && !wanted.isSubset(of: names)) { readsSlot = true }
        names = wanted
    }

    /// - Parameter piece: Of any message, since dynamic SQL may come as a parameter.
    func note(piece: UnsafeRawBufferPointer, isLast: Bool) {
        guard !readsSlot else { return }
        for byte in piece {
            let lower: UInt8 = NameSearch.lowercased(byte: byte)
            switch lower {
            case 0x61...0x7A, 0x30...0x39, 0x5F: word = Self.hash(word, lower)
            default: endWord()
            }
        }
        if isLast { endWord() }
    }

    private func endWord() {
        if word != Self.emptyHash, names.contains(word) { readsSlot = true }
        word = Self.emptyHash
    }

    private static func hash(_ hash: UInt64, _ byte: UInt8) -> UInt64 { (hash ^ UInt64(byte)) &* 0x100_0000_01B3 }
}
