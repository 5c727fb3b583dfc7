import ClusterModel
import FailoverCore
import NodeCore
import RaftCore

/// Checks that what a node tells others is true when it says it. A false promise seldom ends in two writers or a lost commit, because that
/// takes further faults at the right moments.
final class MessageChecker {
    private struct Ballot: Hashable {
        var voter: MemberID
        var term: Term
    }

    private struct Renewal: Hashable {
        var machine: Int
        var daemon: DaemonIncarnation
        var sequence: UInt64
    }

    private var votes: [Ballot: ServerID] = [:]
    /// By machine, then by the other member: when the last answer to an append arrived.
    private var answeredAt: [Int: [ServerID: Int64]] = [:]
    private var requestSentAt: [Renewal: ClockStamp] = [:]
    private var requestArrivedAt: [Renewal: Int64] = [:]

    func started(_ machine: SimMachine, _ raft: RaftNode) {
        guard let vote = votes[Ballot(voter: machine.memberID, term: raft.term)], raft.vote != vote else { return }
        machine.sim.violate("RA13", "\(machine.name) has forgotten its vote in term \(raft.term)")
    }

    /// - Parameter effects: What the node does about the message.
    func received(_ message: PeerMessage, on machine: SimMachine, effects: [NodeEffect]) {
        switch message {
        case .raft(let raft): if case .appendResponse = raft.body { answeredAt[machine.index, default: [:]][raft.from] = machine.sim.now }
        case .node(.leaseRequest(let request, _)):
            let renewal = Renewal(machine: machine.index, daemon: request.daemon, sequence: request.sequence)
            if requestArrivedAt[renewal] == nil { requestArrivedAt[renewal] = machine.sim.now }
        case .node(.leaseGrant(let grant)):
            guard let sentAt = requestSentAt[Renewal(machine: machine.index, daemon: grant.daemon, sequence: grant.sequence)] else {
                return
            }
            for case .orderGuard(.arm(_, let start, _, _)) in effects where start.raw > sentAt.raw {
                // A leader's own next request may be granted in the same step.
                guard machine.daemon.look({ $0.raft.role }) != .leader else { continue }
                machine.sim.violate("LE3", "\(machine.name) counts a lease from after its request")
            }
        default: break
        }
    }

    func sent(_ message: PeerMessage, by machine: SimMachine) {
        switch message {
        case .raft(let raft): check(raft, of: machine)
        case .node(.leaseRequest(let request, _)) where request.memberID == machine.memberID:
            requestSentAt[Renewal(machine: machine.index, daemon: request.daemon, sequence: request.sequence)] = machine.stamp
            machine.sim.faults?.reached(.leaseRequested, on: machine)
        case .node(.leaseGrant(let grant)): check(grant, of: machine)
        case .node(.release(_, let token, _, _)):
            guard let server = machine.postgres.server, server.token == token, server.phase == .primary else { return }
            machine.sim.violate("LE10", "\(machine.name) releases token \(token) while its server exists")
        case .node(.pledge(let pledge)): check(pledge, of: machine)
        default: break
        }
    }

    /// SE3: a node points its server at the primary that it knows, or at a replica. SE19 allows one that has pledged too.
    func follows(_ replica: SimMachine, upstream: NodeName) {
        guard let primary = replica.daemon.look({ $0.state.primary }) ?? nil, primary.token < replica.disk.pledge else { return }
        let token: FencingToken = primary.token
        if let source = replica.sim.machine(upstream), source.disk.pledge > token, source.postgres.server?.token != token {
            return replica.sim.mark("WAL fetched before a promotion")
        }
        replica.sim.violate("SE3", "\(replica.name) pledged \(replica.disk.pledge), and follows the primary of token \(token)")
    }

    private func check(_ message: RaftMessage, of machine: SimMachine) {
        switch message.body {
        case .appendResponse(let response) where response.success && response.matchIndex > machine.disk.lastIndex:
            machine.sim.violate("RA13", "\(machine.name) confirms entry \(response.matchIndex) before it is durable")
        case .voteResponse(let response) where response.granted && !response.preVote:
            let earlier = votes.updateValue(message.to, forKey: Ballot(voter: machine.memberID, term: message.term))
            if earlier ?? message.to != message.to { machine.sim.violate("RA1", "\(machine.name) votes twice in term \(message.term)") }
            machine.sim.faults?.reached(.voted, on: machine)
        default: break
        }
    }

    private func check(_ grant: LeaseGrant, of machine: SimMachine) {
        let voters = machine.daemon.look { $0.raft.role == .leader && $0.raft.term.rawValue == grant.term ? $0.raft.membership.voters : [] }
        guard let voters, !voters.isEmpty,
            let arrivedAt = requestArrivedAt[Renewal(machine: machine.index, daemon: grant.daemon, sequence: grant.sequence)]
        else { return }
        let heard = voters.count { $0.rawValue == machine.memberID.rawValue || answeredAt[machine.index]?[$0] ?? -1 >= arrivedAt }
        // The same step may have added a voter.
        if heard * 2 < voters.count { machine.sim.violate("LE7", "\(machine.name) grants a lease after hearing from \(heard) voters") }
    }

    private func check(_ pledge: Pledge, of machine: SimMachine) {
        let postgres = machine.postgres
        if machine.disk.pledge < pledge.ballot { machine.sim.violate("SE3", "\(machine.name) pledges before that is durable") }
        if postgres.isStreaming { machine.sim.violate("SE3", "\(machine.name) pledges while it streams") }
        if pledge.position.lsn.rawValue < postgres.files.flushedEnd {
            machine.sim.violate("SE3", "\(machine.name) pledges \(pledge.position.lsn), and has flushed \(LSN(postgres.files.flushedEnd))")
        }
        machine.sim.faults?.reached(.pledged, on: machine)
    }
}
