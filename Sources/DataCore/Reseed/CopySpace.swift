/// Whether a copy fits: its known parts on their own file systems, and the whole on all of them together.
package struct CopySpace: Sendable {
    struct Shortage: Sendable {
        let path: String
        let neededBytes: UInt64
        let freeBytes: UInt64
    }

    private var fileSystems: [ReseedFacts.FileSystem]
    private let copyBytes: UInt64

    init(facts: ReseedFacts) {
        fileSystems = facts.fileSystems
        copyBytes = facts.copyBytes ?? 0
    }

    /// Adds 5 % for the WAL that arrives during the copy.
    package static func neededBytes(forCopyOf bytes: UInt64) -> UInt64 { sum(bytes, bytes / 20) }

    var shortage: Shortage? {
        guard let disk = fileSystems.first(where: CopySpace.isShort) else { return totalShortage }
        return Shortage(path: disk.path, neededBytes: CopySpace.neededBytes(forCopyOf: disk.copyBytes), freeBytes: disk.freeBytes)
    }

    /// Whether these bytes lie where space is short.
    func isRelieved(by bytes: [String: UInt64]) -> Bool {
        fileSystems.contains { bytes[$0.path, default: 0] > 0 && (CopySpace.isShort($0) || totalShortage != nil) }
    }

    mutating func release(bytes: [String: UInt64]) {
        for (index, disk) in fileSystems.enumerated() {
            fileSystems[index].freeBytes = CopySpace.sum(disk.freeBytes, bytes[disk.path, default: 0])
        }
    }

    private var totalShortage: Shortage? {
        let needed: UInt64 = CopySpace.neededBytes(forCopyOf: copyBytes)
        let free: UInt64 = fileSystems.map(\.freeBytes).reduce(0, CopySpace.sum)
        guard let first = fileSystems.first, free < needed else { return nil }
        return Shortage(path: first.path, neededBytes: needed, freeBytes: free)
    }

    private static func isShort(_ disk: ReseedFacts.FileSystem) -> Bool { disk.freeBytes < neededBytes(forCopyOf: disk.copyBytes) }

    private static func sum(_ first: UInt64, _ second: UInt64) -> UInt64 { first + min(second, UInt64.max - first) }
}
