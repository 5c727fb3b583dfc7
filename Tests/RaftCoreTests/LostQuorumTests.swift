import RaftCore
import Testing

/// Elections after the members could not reach each other, with the daemon's default times.
struct LostQuorumTests {
    private func led(_ count: Int = 3, seed: Int = 1) -> TestCluster {
        var settings = RaftSettings()
        (settings.electionTicks, settings.electionSpread, settings.checkQuorumTicks) = (120, 24, 120)
        settings.voteRetryTicks = 10
        var cluster = TestCluster(count, settings: settings, seed: UInt64(seed) * 97)
        cluster.elect(1)
        return cluster
    }

    private func dropAllLinks(of cluster: inout TestCluster, ticks: Int) {
        cluster.isolated = Set(cluster.ids)
        cluster.tick(ticks)
        cluster.isolated = []
    }

    @Test(arguments: [3, 5], [190, 200, 807, 3003])
    func `RA2: the former leader leads again within one retry after the links return`(count: Int, dropTicks: Int) {
        var cluster = led(count, seed: dropTicks)
        dropAllLinks(of: &cluster, ticks: dropTicks)
        #expect(cluster.leaders.isEmpty)
        #expect(cluster.ids.allSatisfy { cluster[$0.number].term == term(1) })
        cluster.tick(10)
        #expect(cluster[1].hasCommittedInTerm)
        #expect(cluster[1].term == term(2))
    }

    @Test(arguments: 1...10) func `RA2: the former leader also wins when its link returns a little later`(seed: Int) {
        var cluster = led(seed: seed)
        dropAllLinks(of: &cluster, ticks: 800)
        cluster.isolated = [server(1)]
        cluster.tick(30)
        cluster.isolated = []
        cluster.tick(10)
        #expect(cluster.leaders == [1])
    }

    @Test(arguments: 1...10) func `RA2: without the former leader another one is elected after the grace period`(seed: Int) {
        var cluster = led(seed: seed)
        dropAllLinks(of: &cluster, ticks: 800)
        cluster.crash(1)
        cluster.tick(10 + 40 + 30 + 30)
        #expect(cluster.leaders.count == 1)
    }

    @Test(arguments: 1...10) func `RA2: a crashed leader is replaced without a grace period`(seed: Int) {
        var cluster = led(seed: seed)
        cluster.crash(1)
        cluster.tick(144)
        #expect((2...3).contains { cluster[$0].term > term(1) })
    }

    @Test func `RA2: a heartbeat that arrives late does not make members ignore its sender's pre-vote`() {
        var cluster = led()
        cluster.sent = []
        dropAllLinks(of: &cluster, ticks: 200)
        let heartbeats = cluster.sent.filter { if case .append = $0.body { true } else { false } }
        for heartbeat in heartbeats { cluster.deliver(heartbeat) }
        #expect(cluster[2].leader == server(1) && cluster[3].leader == server(1))
        cluster.tick(10)
        #expect(cluster.leaders == [1])
    }

    private func dropVotes(of cluster: inout TestCluster, requests: Bool) {
        cluster.drops = { message in
            switch message.body {
            case .voteRequest(let request): requests && !request.preVote
            case .voteResponse(let response): !requests && !response.preVote && message.from != message.to
            default: false
            }
        }
    }

    @Test(arguments: [true, false]) func `RA2: a lost vote costs one retry and no further term`(losesRequests: Bool) {
        var cluster = led()
        dropAllLinks(of: &cluster, ticks: 800)
        dropVotes(of: &cluster, requests: losesRequests)
        cluster.tick(10)
        #expect(cluster[1].role == .candidate && cluster[1].ticksUntilDue <= 10)
        cluster.drops = { _ in false }
        cluster.tick(10)
        #expect(cluster.leaders == [1] && cluster[1].term == term(2))
    }

    @Test func `RA8: the repeated vote request of a transfer is answered by members that still hear the leader`() {
        var cluster = led()
        dropVotes(of: &cluster, requests: true)
        #expect(cluster[1].transferLeadership(to: server(2)) == .success(server(2)))
        cluster.tick(1, only: [1])
        #expect(cluster[2].role == .candidate)
        cluster.drops = { _ in false }
        cluster.tick(10, only: [2])
        #expect(cluster.leaders == [2] && cluster[2].term == term(2))
    }

    @Test func `RA2: repeated vote requests do not postpone a voter's own campaign`() {
        var cluster = led()
        dropAllLinks(of: &cluster, ticks: 800)
        dropVotes(of: &cluster, requests: false)
        cluster.tick(10, only: [1])
        let due = cluster[2].ticksUntilDue
        cluster.tick(50)
        #expect(cluster[1].role == .candidate && cluster[2].ticksUntilDue == due - 50)
    }

    @Test func `RA3: repeated pre-votes do not disturb a leader that has its quorum`() {
        var cluster = led()
        cluster.drops = { $0.from == server(1) && $0.to == server(3) }
        cluster.tick(1000)
        #expect(cluster.leaders == [1])
        #expect(cluster.ids.allSatisfy { cluster[$0.number].term == term(1) })
    }

    @Test func `RA2: a member yields only once, so answers that are always late still elect it`() {
        var cluster = led()
        dropAllLinks(of: &cluster, ticks: 200)
        cluster.crash(1)
        cluster.tick(10, only: [2])
        #expect(cluster[2].role == .follower)
        cluster.isolated = [server(2)]
        cluster.tick(200, only: [2])
        cluster.isolated = []
        cluster.tick(10, only: [2])
        #expect(cluster.leaders == [2])
    }

    @Test func `RA18: a leader is behind a voter when only its own disk stalls`() {
        var cluster = led()
        cluster.slowDisks = [server(1)]
        cluster.propose(1, "x")
        cluster.tick(100)
        #expect(cluster[1].isDiskBehindVoter)
        cluster.slowDisks = []
        cluster.tick(2)
        #expect(!cluster[1].isDiskBehindVoter)
    }

    @Test func `RA18: a leader is behind nobody when all disks stall, even if another recovers a moment earlier`() {
        var cluster = led()
        cluster.slowDisks = Set(cluster.ids)
        cluster.propose(1, "x")
        cluster.tick(800)
        #expect(!cluster[1].isDiskBehindVoter)
        cluster.slowDisks = [server(1)]
        cluster.tick(20)
        #expect(cluster[1].progress[server(2)]?.matchIndex == cluster[1].lastIndex)
        #expect(!cluster[1].isDiskBehindVoter)
        #expect(cluster.leaders == [1])
    }
}
