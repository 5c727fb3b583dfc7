import BackupArchive
import Backups
import ClusterModel
import FailoverCore
import LocalNode
import NodeCore
import Operations
import RaftCore
import RaftIO

/// A restore into a directory of its own, and one member that is started on it.
struct RestoreRehearsal {
    let manifest: BackupManifest
    let sha256: String
    let state: ClusterState

    /// - Returns: The digest of the restored state.
    package func run(in path: String) throws(BastionError) -> String {
        let member = MemberID(rawValue: .random(in: 1 ... .max))
        let expected = try transformed(member)
        try stage(expected, member, path)
        let found = try start(path)
        let digest: String
        do {
            digest = try StateCodec.digest(of: expected)
            guard try StateCodec.canonical(found) == StateCodec.canonical(expected) else {
                throw BastionError(
                    .integrity, "a restore of \(manifest.id) does not produce the expected state",
                    detail: "digest \(try StateCodec.digest(of: found)), expected \(digest)")
            }
        } catch let error as BastionError {
            throw error
        } catch {
            throw BastionError(.internal, "the restored state cannot be written as JSON", detail: "\(error)")
        }
        return digest
    }

    private func transformed(_ member: MemberID) throws(BastionError) -> ClusterState {
        guard let node = manifest.raft.voters.first.flatMap({ NodeName($0) }) ?? state.sortedNodes.first?.name else {
            throw BastionError(.integrity, "the backup has no member that could be restored")
        }
        return state.restored(
            on: node, member: member, newID: ClusterID(rawValue: .random(in: 1 ... .max)), now: wallClockMilliseconds(),
            archive: RestoredFrom(archiveID: manifest.id, sha256: sha256, by: BackupCommands.user, manner: .restore))
    }

    /// What `restore --bootstrap` puts in the place of the old directory.
    private func stage(_ state: ClusterState, _ member: MemberID, _ path: String) throws(BastionError) {
        guard let cluster = state.cluster else { throw BastionError(.integrity, "the restored state has no cluster") }
        let data: [UInt8]
        do { data = try StateCodec.encode(state) } catch {
            throw BastionError(.internal, "the restored state cannot be written", detail: "\(error)")
        }
        // It is deleted with the scratch directory that it lies in.
        _ = try StagedDirectory(
            path,
            StagedDirectory.Content(
                clusterID: cluster.id, epoch: cluster.epoch, memberID: member,
                index: LogIndex(UInt64(clamping: manifest.raft.index) + 1_000_000), state: data),
            owner: nil, delete: { _ in })
    }

    /// Opens the directory as a start does, lets the member become the leader and commit, and gives its state.
    private func start(_ path: String) throws(BastionError) -> ClusterState {
        let store = try RaftLogStore.open(directory: path)
        let durable = try store.load()
        guard let snapshot = durable.snapshot else { throw BastionError(.integrity, "the restored directory has no snapshot") }
        var raft = RaftNode(
            id: ServerID(rawValue: store.identity.memberID.rawValue), settings: RaftSettings(), durable: durable,
            initialMembership: Membership(), seed: 1)
        // Limit: ten election timeouts of 10 ms ticks.
        for _ in 0..<2_000 where !raft.hasCommittedInTerm {
            raft.tick()
            while true {
                let ready = raft.ready()
                if ready.isEmpty { break }
                if let batch = ready.persist {
                    try store.persist([batch])
                    raft.persisted(through: batch.number)
                }
                guard ready.committed.allSatisfy({ $0.kind == .empty }), ready.messages.isEmpty else {
                    throw BastionError(.integrity, "the restored member is not the only voter")
                }
            }
        }
        guard raft.hasCommittedInTerm else { throw BastionError(.integrity, "the restored member did not become the Raft leader") }
        try store.close()
        do { return try StateCodec.decode(ClusterState.self, snapshot.data) } catch {
            throw BastionError(.integrity, "the restored state cannot be read", detail: "\(error)")
        }
    }
}
