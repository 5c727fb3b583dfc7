import ClusterModel
import DataCore
import Glibc

/// Where the data directory really lies, and whether it can be replaced by renaming another one.
///
/// A mount point cannot, nor can a directory whose parent belongs to somebody else: such a one is emptied and filled in place.
struct DataPlace: Sendable {
    /// Without symbolic links: a link that leads here stays, and copies are made on the same disk.
    let path: String
    let isFixed: Bool

    /// Names in a fixed directory begin with it.
    static let inner: String = OwnedPath.innerPrefix
    /// A new server's directory that is complete; only a fixed place has one, and only for a moment.
    static let madeName = OwnedPath.madeName
    /// A new data directory while it is built; no operator would choose this name.
    static let stagingName: String = OwnedPath.stagingName

    init(_ configured: String) {
        path = DurableFiles.resolved(configured)
        let parent = DurableFiles.parent(of: path)
        let mayRename = access(parent, W_OK | X_OK) == 0
        isFixed = DurableFiles.exists(path) && (!mayRename || !MountPoints.all(within: path).isEmpty)
    }

    /// The path of something that belongs to this directory, for example `clone-0a1b2c3d`.
    func aside(_ name: String) -> String { isFixed ? path + "/" + DataPlace.inner + name : path + "." + name }

    /// Replaced data directories, oldest first.
    func quarantined() throws(BastionError) -> [String] { try all(for: .quarantine) }

    /// What an interrupted clone, restore or initdb left.
    func unfinishedCopies(on disks: [OutsidePlace] = []) throws(BastionError) -> [String] {
        let staged = [aside(DataPlace.stagingName), path + "/" + DataPlace.madeName].filter(DurableFiles.exists)
        return try staged + clones(on: disks)
    }

    /// The copies of clones, on the data directory's own disk and on `disks`.
    func clones(on disks: [OutsidePlace]) throws(BastionError) -> [String] {
        var paths: [String] = try all(for: .clone)
        for disk in disks {
            let names: [String] = try DurableFiles.list(disk.path) ?? []
            paths += names.filter { OwnedPath.Purpose.clone.matches(name: $0, prefix: DataPlace.inner) }.map { disk.path + "/" + $0 }
        }
        return paths
    }

    /// Safety: only exact names count, since an operator's own directories may lie beside the data directory.
    private func all(for purpose: OwnedPath.Purpose) throws(BastionError) -> [String] {
        let (directory, prefix) =
            isFixed ? (path, DataPlace.inner) : (DurableFiles.parent(of: path), DurableFiles.name(of: path) + ".")
        return (try DurableFiles.list(directory) ?? []).filter { purpose.matches(name: $0, prefix: prefix) }.map { directory + "/" + $0 }
    }

    /// `quarantine-20260102T030405Z` of a path that `aside` made.
    static func label(of path: String) -> String {
        let name = DurableFiles.name(of: path)
        if name.hasPrefix(inner) { return String(name.dropFirst(inner.count)) }
        return name.ranges(of: ".quarantine-").last.map { String(name[name.index(after: $0.lowerBound)...]) } ?? name
    }

    /// WAL that a rewind loses. Not in the directory itself: `pg_rewind` removes there what its source does not have.
    func lostWAL(_ name: String, ownDirectory: String) -> String { isFixed ? ownDirectory + "/" + name : path + "." + name }

    /// Found out before hours are spent on a copy that could not take its place.
    func requireRights() throws(BastionError) {
        guard isFixed else { return }
        var status = stat()
        guard stat(path, &status) == 0 else { throw DurableFiles.failure("could not stat", path) }
        guard status.st_uid == geteuid(), access(path, W_OK | X_OK) == 0 else {
            throw BastionError(
                .preconditionFailed, "cannot fill \"\(path)\": it belongs to another user",
                hint: "chown it to the user that runs pgbastion")
        }
        if let other = MountPoints.all(within: path).first(where: { $0 != path && $0 != path + "/pg_wal" }) {
            throw BastionError(.preconditionFailed, "cannot replace \"\(path)\": another disk is mounted at \"\(other)\"")
        }
        // PostgreSQL refuses a directory that others may read.
        if status.st_mode & 0o027 != 0, chmod(path, 0o700) != 0 { throw DurableFiles.failure("could not chmod", path) }
    }

    /// Gives a complete copy its place; the directory is missing or empty.
    func settle(_ copy: String) throws(BastionError) {
        guard isFixed else {
            // An empty one may still hold what does not count.
            if DurableFiles.exists(path), rmdir(path) != 0 {
                // The oldest of all names: it is no former data directory.
                try DurableFiles.move(path, to: DurableFiles.unused(aside("quarantine-00000000T000000Z")))
            }
            return try DurableFiles.move(copy, to: path)
        }
        try DurableFiles.moveContents(of: copy, to: path)
        guard rmdir(copy) == 0 else { throw DurableFiles.failure("could not remove", copy) }
        try DurableFiles.flushDirectory(path)
    }

    /// Moves what is there to `target`, but for what belongs to the disk or to `aside`.
    func vacate(to target: String) throws(BastionError) {
        guard isFixed else { return try DurableFiles.move(path, to: target) }
        try DurableFiles.makeDirectory(target)
        try DurableFiles.moveContents(of: path, to: target) { !DataPlace.isNothing($0) && !MountPoints.isPoint(path + "/" + $0) }
    }

    /// Names that do not make a directory a data directory: of the file system, hidden ones, and our own.
    static func isNothing(_ name: String) -> Bool { name == "lost+found" || name.hasPrefix(".") || name.hasPrefix(inner) }
}

/// - Source: proc(5), `/proc/self/mountinfo`: the fifth field is the mount point, with blanks as octal numbers.
enum MountPoints {
    static func isPoint(_ path: String) -> Bool { all().contains(path) }
    /// The directory itself, and those below it.
    static func all(within path: String) -> [String] { all().filter { $0 == path || $0.hasPrefix(path + "/") } }

    static func all() -> [String] {
        do {
            return read(try DurableFiles.read("/proc/self/mountinfo") ?? "")
        } catch {
            return []  // A rename will say that it is one.
        }
    }

    static func read(_ text: String) -> [String] {
        text.split(separator: "\n").compactMap { line in
            let fields = line.split(separator: " ")
            return fields.count > 4 ? unescaped(fields[4]) : nil
        }
    }

    private static func unescaped(_ field: Substring) -> String {
        var bytes: [UInt8] = []
        var rest = Array(field.utf8)[...]
        while let byte = rest.popFirst() {
            if byte == UInt8(ascii: "\\"), rest.count >= 3, let code = UInt8(String(decoding: rest.prefix(3), as: UTF8.self), radix: 8) {
                bytes.append(code)
                rest = rest.dropFirst(3)
            } else {
                bytes.append(byte)
            }
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}
