import ClusterModel
import FailoverCore
import RaftCore
import Testing

@testable import NodeCore

@Suite struct IdempotencyArchiveTests {
    /// Its first key was applied, and the others were rejected.
    private func fullState() throws -> ClusterState {
        var state: ClusterState = try TestNodes("a").state("a")
        for number in 0..<ClusterState.Caps.idempotency {
            let result: ApplyResult = number == 0 ? .applied : .rejected(rule: "CS4", reason: "already paused")
            state.idempotency.append(IdempotencyRecord(requestID: requestID("k\(number)"), result: result))
        }
        return state
    }

    @Test func `Q10 a key that the state has dropped does nothing again, also on a member that has only a snapshot`() throws {
        let bench: TestNodes = try TestNodes(restored: try fullState(), on: "a")
        let pause: ClusterRequest = .pause(forSeconds: nil, reason: "")
        _ = try #require(bench.ask("a", pause, key: "new1")).get()
        _ = try #require(bench.ask("a", .resume, key: "new2")).get()
        #expect(bench.state("a").idempotency.first?.requestID == requestID("k2"))

        let applied: ClusterReply = try #require(bench.ask("a", pause, key: "k0")).get()
        let rejected: ClusterReply = try #require(bench.ask("a", pause, key: "k1")).get()
        #expect(!applied.alreadySo && rejected.alreadySo)
        #expect(bench.state("a").paused == nil)

        var node: BastionNode = try #require(bench.nodes["a"])
        let failure: BastionError? = node.takeSnapshot()
        #expect(failure == nil)
        guard case .saveSnapshot(let snapshot, _)? = node.effects.last else { throw BastionError(.internal, "no snapshot") }
        let restarted: BastionNode = try BastionNode(
            identity: identity("a", cluster: clusterID),
            durable: DurableState(hardState: HardState(term: snapshot.term), snapshot: snapshot),
            settings: NodeSettings(), pledgedBallot: .never, seed: 1, now: bench.now)
        #expect(["k0", "k1", "other"].map { restarted.outcome(of: requestID($0))?.isApplied } == [true, false, nil])
        #expect(try StateCodec.decode(ClusterState.self, snapshot.data) == node.state, "as an earlier version reads it")
    }

    @Test func `RA20 a snapshot without older keys has the bytes of the state`() throws {
        let state: ClusterState = try fullState()
        #expect(try StateCodec.encode(SnapshotContent(state: state, olderKeys: IdempotencyArchive())) == StateCodec.encode(state))
    }

    @Test func `Q10 the oldest key is forgotten at the limit`() throws {
        let fingerprints: [UInt64] = Array(repeating: 0, count: IdempotencyArchive.capacity - 1)
        var archive: IdempotencyArchive = try StateCodec.decode(
            IdempotencyArchive.self, try StateCodec.encode(["fingerprints": fingerprints]))
        for key in ["a", "b"] {
            archive.keep(oldest: IdempotencyRecord(requestID: requestID(key), result: .applied), ifDroppedFrom: ClusterState())
        }
        let stored: [UInt64]? = try StateCodec.decode([String: [UInt64]].self, try StateCodec.encode(archive))["fingerprints"]
        #expect(stored?.count == IdempotencyArchive.capacity)
        #expect(["a", "b"].allSatisfy { archive.firstResult(of: requestID($0), state: ClusterState()) == .applied })
    }
}
