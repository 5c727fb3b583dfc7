import Glibc

/// The size of a file system, and what an unprivileged user may still write to it.
package struct DiskSpace: Sendable {
    package let freeBytes: UInt64
    package let totalBytes: UInt64

    init(freeBytes: UInt64, totalBytes: UInt64) { (self.freeBytes, self.totalBytes) = (freeBytes, totalBytes) }

    package init?(at path: String) {
        var status = statvfs()
        guard statvfs(path, &status) == 0 else { return nil }
        let unit = UInt64(status.f_frsize)
        self.init(freeBytes: UInt64(status.f_bavail) * unit, totalBytes: UInt64(status.f_blocks) * unit)
    }

    /// Limit: network file systems report up to 8 EiB, so a product of bytes would overflow.
    package func hasLessFree(thanPercent percent: UInt64) -> Bool { Double(freeBytes) * 100 < Double(totalBytes) * Double(percent) }

    package static func freeBytes(at path: String) -> UInt64? { DiskSpace(at: path)?.freeBytes }

    /// Of several directories together, each disk counted once; nil if one cannot be asked.
    package static func freeBytes(on paths: [String]) -> UInt64? {
        var disks: [UInt64: UInt64] = [:]
        for path in paths {
            guard let status = FileStatus(of: path), let free = freeBytes(at: path) else { return nil }
            disks[status.device] = free
        }
        return disks.values.reduce(0, +)
    }

    /// What a directory and everything in it takes on the disk; links are not followed.
    package static func usedBytes(_ path: String) -> UInt64 {
        var sum: UInt64 = 0
        var pending = [path]
        while let next = pending.popLast() {
            guard let status = FileStatus(ofEntry: next) else { continue }
            sum += UInt64(status.allocatedBytes)
            if status.kind == .directory { pending += Files.names(in: next).map { next + "/" + $0 } }
        }
        return sum
    }
}
