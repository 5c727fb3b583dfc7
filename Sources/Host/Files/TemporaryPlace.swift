/// Chooses the directory for temporary files, so that one that is full, missing or read-only stops nothing.
package enum TemporaryPlace {
    /// Their names are short enough for a socket, and every user may write there.
    package static let shared: [String] = ["/tmp", "/var/tmp", "/dev/shm"]
    /// Enough for two copies of the largest state backup, or for a few WAL segments.
    package static let usualBytes: UInt64 = 64 << 20

    /// `TMPDIR`, if it is an absolute path.
    package static var requested: [String] { ExternalTool.variable("TMPDIR").flatMap { $0.hasPrefix("/") ? [$0] : nil } ?? [] }

    /// The first one with room for `bytes`, or else the one with the most. If none takes a file, the first.
    package static func choose(among candidates: [String] = requested + shared, bytes: UInt64 = usualBytes) -> String {
        var best: (path: String, room: UInt64) = (candidates.first ?? "/tmp", 0)
        for path in candidates {
            // The free space says nothing of permissions, inodes and quotas.
            guard let room = DiskSpace.freeBytes(at: path), OpenFile(unnamedIn: path)?.write([0]) == true else { continue }
            if room >= bytes { return path }
            if room > best.room { best = (path, room) }
        }
        return best.path
    }
}
