import ClusterModel
import Host

extension RaftLogStore {
    /// Who a stopped directory says it is, and how often its log was written; nil without state. Begins no generation.
    ///
    /// It reads the databases in place, as `open` is about to, so that a start needs no room for a copy.
    package static func storedIdentity(in directory: String) throws(BastionError) -> (identity: StableIdentity, writes: UInt64)? {
        guard Files.isReachable("\(directory)/\(StableStore.fileName)") else { return nil }
        let lock: DirectoryLock? = Files.isReachable("\(directory)/LOCK") ? try DirectoryLock(directory: directory) : nil
        defer { withExtendedLifetime(lock) {} }
        guard let identity = try StableStore(directory: directory, create: false).read()?.identity else { return nil }
        let entries = try EntryStore(directory: directory, create: false)
        (entries.clusterID, entries.memberID) = (identity.clusterID, identity.memberID)
        try entries.readMeta()
        return (identity, entries.meta.commits)
    }
}
