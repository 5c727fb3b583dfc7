import ClusterModel
import FailoverCore
import NodeCore
import RaftCore
import Testing

@Suite struct MembershipRecoveryTests {
    @Test func `RA24 a node that restarts alone before its first snapshot publishes its peers`() throws {
        let bench = try TestNodes("a")
        for node in ["b", "c"] { try bench.add(node) }
        let disk = try #require(bench.disks["b"])
        try #require(disk.snapshot == nil)
        #expect(try publishedPeers(from: disk) == [["host-a", "host-c"]])
    }

    @Test func `RA24 a node without Raft state publishes no empty list of peers`() throws {
        #expect(try publishedPeers(from: DurableState()).isEmpty)
    }

    private func publishedPeers(from disk: DurableState) throws -> [[String]] {
        let now = ClockStamp(raw: 1)
        var node = try BastionNode(
            identity: identity("b", cluster: clusterID), durable: disk, settings: NodeSettings(), pledgedBallot: .never, seed: 1, now: now)
        return node.step(.tick, now: now, wallTime: 0).compactMap { if case .peers(let peers) = $0 { peers.map(\.host) } else { nil } }
    }

    @Test func `K06 a former member bootstraps only by the guide's procedure or when forced`() {
        var policy = BootstrapPolicy()
        #expect(policy.refusal == nil)
        policy.formerMembers = ["b"]
        #expect(permittedActions(policy) == [.stopped, .forced])
        policy.restoresBackup = true
        #expect(permittedActions(policy) == [.stopped, .reset, .forced])
        // A refused start leaves files behind: a plain restart is not the guide's procedure.
        (policy.restoresBackup, policy.isRaftDirectoryEmpty) = (false, false)
        #expect(permittedActions(policy) == [.forced])
        (policy.isRaftDirectoryEmpty, policy.wasSettingTurnedOn) = (true, true)
        #expect(policy.refusal == nil)
    }

    @Test func `K06 the configuration of config init bootstraps once`() {
        var policy = BootstrapPolicy()
        policy.expectsConfiguredAction = true
        #expect(permittedActions(policy) == [.configured, .stopped, .forced])
    }

    private func permittedActions(_ policy: BootstrapPolicy) -> [BootstrapPolicy.OperatorAction?] {
        ([nil] + BootstrapPolicy.OperatorAction.allCases).filter { action in
            var policy = policy
            policy.lastAction = action
            return policy.refusal == nil
        }
    }

    private func summary(_ node: String, hasState: Bool = true, index: UInt64 = 10) -> MemberSummary {
        let endpoint = PeerEndpoint(memberID: member(hasState ? node : "new" + node), name: name(node), host: node, port: 1)
        var summary = MemberSummary(endpoint: endpoint, clusterID: hasState ? clusterID : nil)
        summary.lastIndex = index
        return summary
    }

    private func hints(_ own: MemberSummary, _ others: [MemberSummary], voters: [String] = ["a", "b", "c"]) -> [RecoveryHint] {
        var status = MembershipStatus(summary: own)
        status.voters = voters.map { summary($0).endpoint }
        status.members = status.voters
        return QuorumAdvisor(status: status, others: others).hints
    }

    private func commands(_ hints: [RecoveryHint]) -> [String] {
        hints.flatMap(\.steps).filter { $0.command.hasPrefix("pgbastion") }.map { "\($0.node): \($0.command.dropFirst(10))" }
    }

    @Test func `recovery is not advised while a majority answers, and only conditionally while voters are down`() {
        #expect(hints(summary("a"), [summary("b")]).isEmpty)
        #expect(hints(summary("a"), [summary("b", hasState: false)]).map(\.condition) == ["if c cannot be started again"])
        #expect(hints(summary("a"), ["b", "c"].map { summary($0, hasState: false) }).map(\.condition) == [nil])
    }

    @Test func `only the survivor with the longest log advises recovery, on itself`() {
        let (five, longer) = (["a", "b", "c", "d", "e"], summary("b", index: 11))
        #expect(commands(hints(summary("a"), [longer], voters: five)).isEmpty)
        #expect(commands(hints(longer, [summary("a")], voters: five)) == ["b: raft recover --apply", "a: node reset", "b: status"])
    }

    @Test func `RA25 a member of a recovered cluster is told to reset, never to recover again`() {
        var successor = summary("c", hasState: false)
        (successor.clusterID, successor.parentID) = (ClusterID(rawValue: 2), clusterID)
        #expect(commands(hints(summary("a"), [successor])) == ["a: node reset"])
    }

    @Test func `without any Raft state the node with the most WAL is to bootstrap`() {
        var (own, other) = (summary("a", hasState: false), summary("b", hasState: false))
        own.peers = [other.endpoint]
        own.endOfWAL = WALPosition(timeline: TimelineID(2), lsn: LSN(900))
        other.endOfWAL = WALPosition(timeline: TimelineID(3), lsn: LSN(800))
        #expect(commands(hints(own, [other])) == ["b: node reset --bootstrap"])
    }

    @Test func `RA26 a changed address is named first`() {
        var moved = summary("a")
        moved.endpoint.host = "elsewhere"
        #expect(hints(moved, []).first?.problem.hasPrefix("node.address gives elsewhere:1") == true)
    }
}
