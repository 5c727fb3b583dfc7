import ClusterModel
import Glibc
import Host
import RaftCore

/// A complete Raft directory of one voter, written beside the one it is to replace.
///
/// It is locked until this value goes away: no daemon starts in it before it is in its place.
package struct StagedDirectory {
    /// What the new directory holds: a cluster of one voter whose log is empty behind one snapshot.
    package struct Content: Sendable {
        package var clusterID: ClusterID
        package var epoch: UInt32
        package var memberID: MemberID
        /// The place of the snapshot; terms begin anew at 1.
        package var index: LogIndex
        /// The state machine's own encoding.
        package var state: [UInt8]
        /// Further files, by name: `RESTORED.json`.
        package var files: [String: [UInt8]]

        package init(
            clusterID: ClusterID, epoch: UInt32, memberID: MemberID, index: LogIndex, state: [UInt8], files: [String: [UInt8]] = [:]
        ) {
            self.clusterID = clusterID
            self.epoch = epoch
            self.memberID = memberID
            self.index = index
            self.state = state
            self.files = files
        }
    }

    package let path: String
    private let lock: DirectoryLock

    /// Durable when it returns, with every file and directory in it. A directory that a crash left there is written anew.
    ///
    /// - Parameter delete: Deletes the directory at a path, if there is one. This module deletes no directory tree itself.
    package init(
        _ path: String, _ content: Content, owner: FileOwner?, delete: (String) throws(BastionError) -> Void
    ) throws(BastionError) {
        self.path = path
        try delete(path)
        do throws(BastionError) {
            try StoreFiles.createDirectory(path)
            let lock = try DirectoryLock(directory: path)
            try StagedDirectory.writeStores(path, content)
            for (name, bytes) in content.files.sorted(by: { $0.key < $1.key }) { try StoreFiles.recreate(bytes, at: "\(path)/\(name)") }
            try DurableTree.seal(path, owner: owner)
            try StoreFiles.flushDirectory(Paths.enclosingDirectory(of: path))
            self.lock = lock
        } catch {
            // Half a directory is of no use to anybody. What cannot be deleted either is written anew by the next attempt.
            do throws(BastionError) { try delete(path) } catch {}
            throw error
        }
    }

    /// Whether this is a staged directory that did not come into its place. What else is found at its path may be the old one.
    package static func isUnused(_ path: String, of cluster: ClusterID) throws(BastionError) -> Bool {
        guard !Files.isReachable("\(Paths.enclosingDirectory(of: path))/\(DirectorySwap.markName)") else { return false }
        return try RestoredMarker.unconsumed(in: path)?.clusterID == cluster
    }

    /// An empty directory: what `node reset` puts in the place of the old one. Whatever is at the path stays, also a dangling link.
    package static func makeEmpty(_ path: String, owner: FileOwner?) throws(BastionError) {
        guard !Files.exists(path) else {
            throw BastionError(
                .preconditionFailed, "could not create \"\(path)\": it exists",
                hint: "if it is a symbolic link, check that its target exists")
        }
        do throws(BastionError) {
            try StoreFiles.createDirectory(path)
            try DurableTree.seal(path, owner: owner)
        } catch {
            FileEntry(path).deleteEmptyDirectory()
            throw error
        }
    }

    private static func writeStores(_ path: String, _ content: Content) throws(BastionError) {
        let term = Term(1)
        let entries = try EntryStore(directory: path, create: true)
        (entries.clusterID, entries.memberID) = (content.clusterID, content.memberID)
        try entries.initialise()
        try entries.write([], replacingAllBehind: EntryStore.Position(index: content.index, term: term))
        try entries.checkpoint()
        try StoreFiles.createDirectory("\(path)/snapshots")
        var snapshots = SnapshotStore(directory: path, retain: 1)
        snapshots.clusterID = content.clusterID
        let membership = Membership(voters: [ServerID(content.memberID.rawValue)])
        try snapshots.save(Snapshot(index: content.index, term: term, membership: membership, data: content.state))
        let mark = try CommitMark(directory: path, memberID: content.memberID, isNew: true)
        try mark.write(CommitMark.Value(stable: 1, raft: entries.meta.commits))
        try mark.sync()
        let stable = try StableStore(directory: path, create: true)
        try stable.write(
            StableRecord(
                identity: StableIdentity(
                    clusterID: content.clusterID, epoch: content.epoch, memberID: content.memberID, generation: 0, startID: 0),
                hardState: HardState(term: term), commits: 1))
        try stable.checkpoint()
    }
}

/// Whole trees of files.
enum DurableTree {
    /// Gives everything to `owner`, the folders mode 0700, and fsyncs every file and folder, the inner ones first.
    static func seal(_ path: String, owner: FileOwner?) throws(BastionError) {
        for name in try StoreFiles.names(in: path) {
            let inner = "\(path)/\(name)"
            if isDirectory(inner) {
                try seal(inner, owner: owner)
                continue
            }
            guard let file = OpenFile(inner, flags: O_RDONLY | O_NOFOLLOW) else { throw StoreFiles.failure("could not open", inner) }
            if let owner, geteuid() == 0 {
                guard file.setOwner(owner) else { throw StoreFiles.failure("could not change the owner of", inner) }
            }
            guard file.flush() else { throw StoreFiles.flushFailure(inner) }
        }
        guard FileEntry(path).setMode(0o700) else { throw StoreFiles.failure("could not change the mode of", path) }
        if let owner, geteuid() == 0 {
            guard FileEntry(path).setOwner(owner) else { throw StoreFiles.failure("could not change the owner of", path) }
        }
        try StoreFiles.flushDirectory(path)
    }

    static func isDirectory(_ path: String) -> Bool { FileStatus(ofEntry: path)?.kind == .directory }
}
