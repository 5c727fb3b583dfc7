import ClusterModel
import FailoverCore
import NodeCore
import RaftCore
import Testing

/// What many ask for at the same time.
@Suite struct GroupCommitTests {
    private func notes(_ count: Int) -> [NodeInput] {
        (1...count).map { number in
            let run = RunSummary(id: "r\(number)", runbook: "x", sha256: "", status: "running", user: "u", startedAt: 1)
            let metadata = RequestMetadata(requestID: requestID("n\(number)"), actor: "test")
            return .request(id: UInt64(1000 + number), .recordRun(run), metadata, peer: nil)
        }
    }

    @Test func `changes asked for in one turn are one write and one message to each member (ST2)`() throws {
        let bench = try TestNodes("a")
        try bench.add("b")
        bench.run(seconds: 1)
        var leader = try #require(bench.nodes["a"])
        let effects = leader.take(notes(20), now: bench.now, wallTime: 0)
        var written: [Int] = []
        var sent: [Int] = []
        for effect in effects {
            if case .persist(let batch) = effect { written.append(batch.entries.count) }
            guard case .send(_, .raft(let message), _) = effect, case .append(let append) = message.body else { continue }
            if !append.entries.isEmpty { sent.append(append.entries.count) }
        }
        #expect(written == [20])
        #expect(sent == [20])
    }

    @Test func `a note about a run gives agent, policy and routing nothing to think about`() throws {
        let bench = try TestNodes("a")
        bench.run(seconds: 1)
        var leader = try #require(bench.nodes["a"])
        _ = leader.take(notes(1), now: bench.now, wallTime: 0)
        #expect(leader.think().isEmpty)
        let metadata = RequestMetadata(requestID: requestID("p"), actor: "test")
        #expect(!NodeInput.request(id: 1, .pause(forSeconds: nil, reason: ""), metadata, peer: nil).isOnlyConsensus)
    }

    @Test func `a snapshot that falls due among entries committed together has the state of its own index (ST6)`() throws {
        let large = String(repeating: "x", count: 64 * 1024)
        func entry(_ index: Int, _ command: ClusterCommand) throws -> LogEntry {
            let payload = try StateCodec.encode(ClusterEntry(actor: "test", proposedTerm: 1, wallTime: 0, command: command))
            return LogEntry(index: LogIndex(UInt64(index)), term: Term(1), payload: payload)
        }
        let start = BastionNode.bootstrapBatch(member: member("a"))
        var entries = start.entries
        entries.append(try entry(2, .initCluster(id: clusterID, epoch: 1, name: "test", leaseMilliseconds: 3000)))
        for index in 3...200 {
            var run = RunSummary(id: "r", runbook: "x", sha256: "", status: "running", user: "u", startedAt: Int64(index))
            run.message = large
            entries.append(try entry(index, .recordRun(run)))
        }
        var now = ClockStamp(raw: 1_000_000_000)
        var node = try BastionNode(
            identity: identity("a", cluster: clusterID, kind: .witness),
            durable: DurableState(hardState: HardState(term: Term(1)), entries: entries), settings: NodeSettings(), pledgedBallot: .never,
            seed: 1, now: now)
        var asked: [(state: ClusterState, index: UInt64)] = []
        for _ in 0..<1000 where asked.isEmpty {
            now = now.advanced(by: .milliseconds(10))
            var inputs = [NodeInput.tick]
            while let input = inputs.popLast() {
                for effect in node.step(input, now: now, wallTime: 0) {
                    if case .persist(let batch) = effect { inputs.append(.persisted(through: batch.number)) }
                    if case .encodeState(let content, let index) = effect { asked.append((content.state, index)) }
                }
            }
        }
        let snapshot = try #require(asked.first)
        #expect(snapshot.index < 200, "it fell due before the last of them")
        #expect(snapshot.state.runs?.first?.startedAt == Int64(snapshot.index))
    }

    @Test func `each of many changes is applied and answered once, on every member`() throws {
        let bench = try TestNodes("a")
        try bench.add("b")
        for input in notes(30) { bench.feed("a", input) }
        bench.run(until: { bench.replies.keys.count { $0 > 1000 } == 30 && bench.state("b").runs?.count == 30 })
        #expect(bench.replies.keys.count { $0 > 1000 } == 30)
        #expect(bench.state("a").runs == bench.state("b").runs)
        #expect(bench.state("a").runs?.map(\.id) == (1...30).map { "r\($0)" })
    }
}
