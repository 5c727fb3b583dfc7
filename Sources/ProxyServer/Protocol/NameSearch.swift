import Glibc

/// Finds a part of an SQL name, in any case, in a message that arrives in pieces.
struct NameSearch {
    /// In lower case. It begins with an underscore, which `memchr` finds quickly.
    private let name: StaticString
    private var matched: Int = 0

    init(name: StaticString) { self.name = name }

    var isFound: Bool { matched == name.utf8CodeUnitCount }

    mutating func reset() { matched = 0 }

    /// Moves `index` behind the name, or to the end of the piece.
    mutating func advance(in piece: UnsafeRawBufferPointer, index: inout Int) {
        while !isFound, index < piece.count, let base = piece.baseAddress {
            if matched == 0 {
                guard let found = memchr(base + index, 0x5F, piece.count - index) else { return index = piece.count }
                index = base.distance(to: UnsafeRawPointer(found))
            }
            let byte: UInt8 = Self.lowercased(byte: piece[index])
            index += 1
            matched = byte == name.utf8Start[matched] ? matched + 1 : byte == 0x5F ? 1 : 0
        }
    }

    static func lowercased(byte: UInt8) -> UInt8 { (0x41...0x5A).contains(byte) ? byte | 0x20 : byte }
}
