import ClusterModel
import FailoverCore
import RaftCore

/// RA14: until the log that was on disk at startup is applied again, the state is that of an old snapshot.
struct LogReplay: Sendable {
    /// The end of the log at startup.
    let target: LogIndex
    private let targetTerm: Term
    private let loggedMembers: LoggedMembers

    init(target: LogIndex, entries: [LogEntry]) {
        self.target = target
        targetTerm = entries.last?.term ?? .zero
        loggedMembers = LoggedMembers(entries: entries)
    }

    /// Whether the entry was on disk at startup, so that it is no news. One of a later term has replaced an uncommitted entry.
    func contains(_ entry: LogEntry) -> Bool { entry.index <= target && entry.term <= targetTerm }

    func isComplete(raft: RaftNode) -> Bool { raft.appliedIndex >= min(target, raft.lastIndex) }

    /// RA24: includes the members that only the unapplied log names.
    func knownMembers(raft: RaftNode, state: ClusterState) -> [NodeRecord] {
        isComplete(raft: raft) ? state.memberNodes : loggedMembers.nodes(of: raft.membership, state: state)
    }
}
