import ClusterModel
import Testing

@testable import FailoverCore

/// What the agent does for the WAL archive (D46).
@Suite struct ArchiveRetentionTests {
    @Test func `D46: a replica's slots retain the WAL that the primary has not archived`() {
        var server = ServerFacts(versionNumber: 150_000, systemIdentifier: 1, isInRecovery: false, timeline: TimelineID(2))
        server.flushLSN = LSN(3 << 24 + 500)
        let slots: [SlotFacts] = ["a", "consumer"].map { (name: String) -> SlotFacts in
            var slot = SlotFacts(name: name, isPhysical: true, isActive: false)
            slot.restartLSN = LSN(1 << 24)
            return slot
        }
        var progress = ArchiveProgress(primary: "a", server: server, segmentBytes: 1 << 24)
        func positions() -> [String: LSN] {
            PhysicalSlotPlan.positions(
                members: ["a"], permanent: ["consumer"], replica: slots, replayed: LSN(9 << 24), primary: [], archive: progress)
        }
        #expect(positions() == ["a": LSN(3 << 24), "consumer": LSN(9 << 24)])
        progress.wasInterrupted = true
        #expect(positions()["a"] == LSN(9 << 24), "a primary that does not archive would fill the disks")
    }

    @Test func `D46: the first node of a cluster from a backup is no candidate until archive_mode is set`() {
        let bench = AgentBench("a")
        bench.stopped(at(2, 900), wasStandby: true)
        bench.context.facts?.awaitsArchiveChoice = true
        #expect(bench.context.unfitToLead == nil)
        bench.context.state.lastToken = .never
        #expect(bench.context.unfitToLead?.contains("archive_mode") == true)
        bench.context.localParameters = ["archive_mode": "off"]
        #expect(bench.context.unfitToLead == nil)
    }

    @Test func `D68: consent to an incomplete recovery holds for one node of one cluster`() {
        let bench = AgentBench("a")
        bench.stopped(at(2, 900), wasStandby: true)
        bench.context.facts?.pendingRecovery = .signalFile
        func isAccepted(value: String) -> Bool? {
            let name: String = RecoveryConsent.setting(for: bench.context.me, in: bench.context.state).name
            bench.context.state.postgresParameters = PostgresParametersRecord(
                values: [name: value], version: 1, updatedAt: 0, updatedBy: "")
            return RecoveryRule.request(bench.context)?.isAccepted
        }
        #expect(isAccepted(value: RecoveryConsent.setting(for: name("a"), in: bench.context.state).value) == true)
        #expect(isAccepted(value: RecoveryConsent.setting(for: name("b"), in: bench.context.state).value) == nil)
        #expect(isAccepted(value: "a 0f0f0f0f") == nil)
    }
}
