import ClusterModel
import FailoverCore
import RaftCore

/// RA24: the members that the stored log names. A restarted node applies no entry before a Raft leader confirms it (RA14), but it needs
/// the members' addresses to elect that leader.
struct LoggedMembers: Sendable {
    private var records: [MemberID: NodeRecord] = [:]

    init(entries: [LogEntry]) {
        for entry in entries where entry.kind == .command {
            do {
                guard case .registerNode(let record) = try StateCodec.decode(ClusterEntry.self, entry.payload).command else { continue }
                records[record.memberID] = record
            } catch {
                continue  // RA20 stops the node when this entry is applied.
            }
        }
    }

    /// The nodes of `membership`, sorted by name, as the log or else the last snapshot describes them.
    func nodes(of membership: Membership, state: ClusterState) -> [NodeRecord] {
        membership.members.map { MemberID(rawValue: $0.rawValue) }.compactMap { records[$0] ?? state.node($0) }.sorted { $0.name < $1.name }
    }
}
