import ClusterModel
import FailoverCore
import RaftCore

/// RA17: where the Raft leader should be, so that one failure does not take both it and the primary.
struct LeaderPlacement {
    let state: ClusterState
    let voters: [ServerID]

    /// The voters that are better placed than `leader`, best first.
    func successors(of leader: MemberID) -> [ServerID] {
        guard let primary = state.primary, let own = state.nodes.values.first(where: { $0.memberID == leader }) else { return [] }
        let site = state.nodes[primary.node]?.site
        let isOnPrimary = primary.memberID == leader
        guard isOnPrimary || (site != nil && own.site == site) else { return [] }
        let others = voters.sorted().compactMap { state.node(MemberID(rawValue: $0.rawValue)) }.filter { $0.memberID != leader }
        let remote = others.filter { SitePolicy.isRemote($0.site, from: site) }
        let near = isOnPrimary ? others.filter { !SitePolicy.isRemote($0.site, from: site) } : []
        // If the primary's site has the majority, a remote leader would not outlive it, and would only put a long link into every lease.
        let isRemoteMajority = remote.count * 2 > voters.count
        // A drained node may be about to go, and a witness never has to hand over again.
        let staying = isRemoteMajority || isOnPrimary ? remote.filter { !$0.drained } : []
        let far = staying.filter { $0.kind == .witness } + staying.filter { $0.kind != .witness }
        return (isRemoteMajority ? far + near : near + far).map { ServerID(rawValue: $0.memberID.rawValue) }
    }
}
