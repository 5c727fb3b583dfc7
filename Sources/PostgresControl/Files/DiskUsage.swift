import DataCore
import Glibc
import Host

/// The file systems that a copy goes to, each counted once.
struct DiskUsage {
    private var disks: [(device: UInt64, facts: ReseedFacts.FileSystem)] = []

    /// A directory that does not exist yet is on the file system of its nearest ancestor.
    mutating func add(directory: String, copyBytes: UInt64, isTablespaceOfUnknownSize: Bool = false) {
        var path: String = directory
        while path != "/", !Files.exists(path) { path = Paths.parent(of: path) }
        // The slash follows a symbolic link.
        guard let device = DiskUsage.device(of: path + "/"), let free = DiskSpace.freeBytes(at: path) else { return }
        let index: Int = disks.firstIndex { $0.device == device } ?? disks.count
        if index == disks.count { disks.append((device, ReseedFacts.FileSystem(path: path, freeBytes: free))) }
        disks[index].facts.copyBytes += copyBytes
        if isTablespaceOfUnknownSize { disks[index].facts.hasTablespaceOfUnknownSize = true }
    }

    /// What these trees occupy, by `ReseedFacts.FileSystem.path`.
    func bytes(of paths: [String]) -> [String: UInt64] {
        var bytes: [String: UInt64] = [:]
        for path in paths {
            let device: UInt64? = DiskUsage.device(of: path)
            if let disk = disks.first(where: { $0.device == device }) { bytes[disk.facts.path, default: 0] += DiskSpace.usedBytes(path) }
        }
        return bytes
    }

    func fileSystems(currentBytes: [String: UInt64], reclaimedBytes: [String: UInt64]) -> [ReseedFacts.FileSystem] {
        disks.map { (disk) -> ReseedFacts.FileSystem in
            var facts: ReseedFacts.FileSystem = disk.facts
            facts.currentBytes = currentBytes[facts.path, default: 0]
            facts.freeBytes += reclaimedBytes[facts.path, default: 0]
            return facts
        }
    }

    private static func device(of path: String) -> UInt64? { FileStatus(ofEntry: path)?.device }
}
