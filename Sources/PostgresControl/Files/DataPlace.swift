import ClusterModel
import DataCore
import Glibc
import Host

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
        path = Paths.resolved(configured)
        let parent = Paths.parent(of: path)
        let mayRename = Files.mayCreate(in: parent)
        isFixed = Files.exists(path) && (!mayRename || !MountPoints.all(within: path).isEmpty)
    }

    /// The path of something that belongs to this directory, for example `clone-0a1b2c3d`.
    func aside(_ name: String) -> String { isFixed ? path + "/" + DataPlace.inner + name : path + "." + name }

    /// Replaced data directories, oldest first.
    func quarantined() throws(BastionError) -> [String] { try all(for: .quarantine) }

    /// What an interrupted clone, restore or initdb left.
    func unfinishedCopies(on disks: [OutsidePlace] = []) throws(BastionError) -> [String] {
        let staged = [aside(DataPlace.stagingName), path + "/" + DataPlace.madeName].filter(Files.exists)
        return try staged + clones(on: disks)
    }

    /// The copies of clones, on the data directory's own disk and on `disks`.
    func clones(on disks: [OutsidePlace]) throws(BastionError) -> [String] {
        var paths: [String] = try all(for: .clone)
        for disk in disks {
            let names: [String] = try Files.list(disk.path) ?? []
            paths += names.filter { OwnedPath.Purpose.clone.matches(name: $0, prefix: DataPlace.inner) }.map { disk.path + "/" + $0 }
        }
        return paths
    }

    /// Safety: only exact names count, since an operator's own directories may lie beside the data directory.
    private func all(for purpose: OwnedPath.Purpose) throws(BastionError) -> [String] {
        let (directory, prefix) =
            isFixed ? (path, DataPlace.inner) : (Paths.parent(of: path), Paths.name(of: path) + ".")
        return (try Files.list(directory) ?? []).filter { purpose.matches(name: $0, prefix: prefix) }.map { directory + "/" + $0 }
    }

    /// `quarantine-20260102T030405Z` of a path that `aside` made.
    static func label(of path: String) -> String {
        let name = Paths.name(of: path)
        if name.hasPrefix(inner) { return String(name.dropFirst(inner.count)) }
        return name.ranges(of: ".quarantine-").last.map { String(name[name.index(after: $0.lowerBound)...]) } ?? name
    }

    /// WAL that a rewind loses. Not in the directory itself: `pg_rewind` removes there what its source does not have.
    func lostWAL(_ name: String, ownDirectory: String) -> String { isFixed ? ownDirectory + "/" + name : path + "." + name }

    /// Found out before hours are spent on a copy that could not take its place.
    func requireRights() throws(BastionError) {
        guard isFixed else { return }
        guard let status = FileStatus(of: path) else { throw DurableFiles.failure("could not stat", path) }
        guard status.owner.user == geteuid(), Files.mayCreate(in: path) else {
            throw BastionError(
                .preconditionFailed, "cannot fill \"\(path)\": it belongs to another user",
                hint: "chown it to the user that runs pgbastion")
        }
        if let other = MountPoints.all(within: path).first(where: { $0 != path && $0 != path + "/pg_wal" }) {
            throw BastionError(
                .preconditionFailed, "cannot replace \"\(path)\": another disk is mounted at \"\(other)\"",
                hint: "stop the node, and mount it outside the data directory")
        }
        // PostgreSQL refuses a directory that others may read.
        if status.permissions & 0o027 != 0, !FileEntry(path).setMode(0o700) { throw DurableFiles.failure("could not chmod", path) }
    }

    /// Gives a complete copy its place; the directory is missing or empty.
    func settle(_ copy: String) throws(BastionError) {
        guard isFixed else {
            // An empty one may still hold what does not count.
            if Files.exists(path), !FileEntry(path).deleteEmptyDirectory() {
                // The oldest of all names: it is no former data directory.
                try DurableFiles.move(path, to: Paths.unused(aside("quarantine-00000000T000000Z")))
            }
            return try DurableFiles.move(copy, to: path)
        }
        try DurableFiles.moveContents(of: copy, to: path)
        guard FileEntry(copy).deleteEmptyDirectory() else { throw DurableFiles.failure("could not remove", copy) }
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
