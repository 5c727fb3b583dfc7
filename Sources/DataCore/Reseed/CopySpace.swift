/// Whether a copy fits. Bytes that are attributed to no file system go to the data directory or to a tablespace of unknown size.
package struct CopySpace: Sendable {
    struct Shortage: Sendable {
        let path: String
        let neededBytes: UInt64
        let freeBytes: UInt64
    }

    private var fileSystems: [ReseedFacts.FileSystem]

    /// The worst case, on which deletions are based: each file system that may receive the unattributed bytes receives them all.
    init(facts: ReseedFacts) {
        fileSystems = facts.fileSystems
        let rest: UInt64 = CopySpace.unattributedBytes(facts: facts)
        for (index, disk) in fileSystems.enumerated() where index == 0 || disk.hasTablespaceOfUnknownSize {
            fileSystems[index].copyBytes = CopySpace.sum(disk.copyBytes, rest)
        }
    }

    /// Adds 5 % for the WAL that arrives during the copy.
    package static func neededBytes(forCopyOf bytes: UInt64) -> UInt64 { sum(bytes, bytes / 20) }

    /// Whether the copy cannot fit as the disks are, however the unattributed bytes are distributed.
    package static func isShort(facts: ReseedFacts) -> Bool { certainShortage(facts: facts) != nil }

    static func certainShortage(facts: ReseedFacts) -> Shortage? {
        guard var pool = facts.fileSystems.first else { return nil }
        pool.copyBytes = sum(pool.copyBytes, unattributedBytes(facts: facts))
        for disk in facts.fileSystems.dropFirst() where disk.hasTablespaceOfUnknownSize {
            pool.copyBytes = sum(pool.copyBytes, disk.copyBytes)
            pool.freeBytes = sum(pool.freeBytes, disk.freeBytes)
        }
        return ([pool] + facts.fileSystems).compactMap(shortage(on:)).first
    }

    var fits: Bool { fileSystems.allSatisfy { CopySpace.shortage(on: $0) == nil } }

    /// Whether these bytes lie where space is short.
    func isRelieved(by bytes: [String: UInt64]) -> Bool {
        fileSystems.contains { bytes[$0.path, default: 0] > 0 && CopySpace.shortage(on: $0) != nil }
    }

    mutating func release(bytes: [String: UInt64]) {
        for (index, disk) in fileSystems.enumerated() {
            fileSystems[index].freeBytes = CopySpace.sum(disk.freeBytes, bytes[disk.path, default: 0])
        }
    }

    private static func unattributedBytes(facts: ReseedFacts) -> UInt64 {
        let total: UInt64 = facts.copyBytes ?? 0
        return total - min(total, facts.fileSystems.map(\.copyBytes).reduce(0, sum))
    }

    private static func shortage(on disk: ReseedFacts.FileSystem) -> Shortage? {
        let needed: UInt64 = neededBytes(forCopyOf: disk.copyBytes)
        return disk.freeBytes < needed ? Shortage(path: disk.path, neededBytes: needed, freeBytes: disk.freeBytes) : nil
    }

    private static func sum(_ first: UInt64, _ second: UInt64) -> UInt64 { first + min(second, UInt64.max - first) }
}
