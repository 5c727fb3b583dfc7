import ClusterModel
import FailoverCore
import NodeCore
import Testing

@testable import Backups
@testable import LocalNode

/// The audit log's hash chain across a backup and a restore.
@Suite struct RestoredAuditTests {
    private static let proven: String = "every member has proven the cluster's secret: nobody is let in without it from now on"
    private let node = StoppedNode()

    private func log(reason: String) -> [DecisionRecord] {
        var records: [DecisionRecord] = []
        records.chain(DecisionRecord(at: 1, kind: "members.proven", rules: [], text: Self.proven), keeping: 10)
        var pause = DecisionRecord(at: 2, kind: "cluster.paused", rules: [], text: "paused")
        pause.reason = reason
        records.chain(pause, keeping: 10)
        records.chain(DecisionRecord(at: 3, kind: "cluster.resumed", rules: [], text: "resumed"), keeping: 10)
        return records
    }

    private func restored(_ records: [DecisionRecord]) throws -> [DecisionRecord] {
        var state = try StoppedDirectory.open(node.raft).committed.state
        state.decisions = records
        return try StateArchive.state(try RedactedState(state).bytes).restored(
            on: try #require(NodeName("node1")), member: MemberID(rawValue: 99), newID: try #require(state.cluster?.id), now: 4,
            archive: RestoredFrom(archiveID: "b1", sha256: "00", by: "root", manner: .restore)
        ).decisions
    }

    @Test func `redaction does not break the chain, and a restore does not hide tampering`() throws {
        try node.make(entries: 3, committed: 3)
        let plain = log(reason: "maintenance")
        #expect(try restored(plain).starts(with: plain))

        let secret = log(reason: "set password=HUSH")
        let redacted = try restored(secret)
        #expect(redacted.firstBrokenLink == nil && redacted[0] == secret[0] && redacted[1].reason == "set password=!redacted")

        var edited = secret
        edited[2].text = "nothing happened"
        #expect(try restored(edited).firstBrokenLink == 3)
        #expect(try restored([secret[0], secret[2]]).firstBrokenLink == 3)
    }
}
