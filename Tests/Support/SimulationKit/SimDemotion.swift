import ClusterModel
import FailoverCore
import NodeCore

/// A healthy cluster hands its role to a standby cluster, under faults. If the demotion succeeds, the other cluster has
/// every acknowledged row. Otherwise this one serves again, unless the other one has been promoted.
final class SimDemotion {
    private static let faults: [SimPlan.Fault] = [.crash, .killDaemon, .killDaemon, .killGuard, .isolateLeader, .transfer]

    private unowned let sim: Simulation
    private var random: SimRandom
    private let other: SimUpstream

    init?(_ sim: Simulation) {
        guard let primary = sim.primary else { return nil }
        self.sim = sim
        random = SimRandom(seed: sim.plan.seed ^ 0xDE40)
        other = sim.addStandbyCluster(following: primary)
    }

    private var state: ClusterState { sim.checks.newestState }

    func run() {
        guard sim.run(atMost: seconds(10), until: { other.machine.postgres.isStreaming }) else { return }
        let isPromotedEarly = random.chance(0.15)
        if isPromotedEarly {
            other.promote()
            _ = sim.run(atMost: seconds(5)) { other.isWritable }
        } else if random.chance(0.4) {
            other.machine.postgres.streamStalledUntil = sim.now + random.time(500...60_000)
            sim.run(for: seconds(0.5))
        }
        let server = sim.primary?.postgres.server
        sim.operators?.ask(.demoteToStandby(.simulated))
        guard sim.run(atMost: seconds(3), until: { state.operation?.kind == .standbyDemote }) else { return }
        if !isPromotedEarly { disturb() }
        _ = sim.run(atMost: seconds(180)) { state.operation?.kind != .standbyDemote }
        // A demotion that fails in its checkpoint has stopped nothing.
        if isPromotedEarly, !state.isDemoted, sim.primary?.postgres.server !== server {
            return sim.violate("D37", "the primary starts again beside the other cluster's")
        }
        guard state.isDemoted else {
            sim.mark("demotion undone")
            return expectWhole()
        }
        guard state.standby?.demotion?.divergedData.isEmpty == true else {
            sim.mark("demotion diverged")
            sim.run(for: seconds(5))
            return expectNoWriter()
        }
        sim.mark("demotion done")
        sim.judgeCommits(on: other.machine)
        followAndReturn()
    }

    private func disturb() {
        for phase in [OperationRecord.Phase.checkpoint, .stop] where random.chance(0.3) {
            guard sim.run(atMost: seconds(5), until: { state.operation?.phase == phase }), let fault = random.pick(Self.faults),
                let machine = random.chance(0.5) ? sim.machine(state.primary?.node) : random.pick(sim.machines)
            else { continue }
            sim.run(for: random.time(0...200))
            sim.faults?.inject(fault, machine)
        }
        sim.run(for: seconds(4))
        let stall = other.machine.postgres.streamStalledUntil
        sim.faults?.heal()
        other.machine.postgres.streamStalledUntil = stall
    }

    /// The other cluster is promoted and writes; then it stops, and this one takes the role back.
    private func followAndReturn() {
        other.machine.postgres.streamStalledUntil = 0
        other.promote()
        other.keepWriting(every: 50...200)
        let members = sim.machines.filter { $0.kind == .data }
        let follows = sim.run(atMost: SimRun.recoveryLimit + 2 * milliseconds(sim.plan.recoveryTime?.upperBound ?? 0)) {
            expectNoWriter()
            return other.rows.count > 3 && members.allSatisfy { $0.postgres.isStreaming && other.missing(on: $0) == 0 }
        }
        guard follows else { return sim.violate("CH13", "the demoted cluster does not follow the other one") }
        other.stop()
        _ = sim.run(atMost: seconds(20)) { other.isGone }
        var isPositionUnknown = false
        for _ in 0..<30 where state.isStandby {
            sim.operators?.ask(.promoteStandby(maxLagBytes: nil)) { result in
                if case .failure(let refusal) = result { isPositionUnknown = refusal.message.contains("is not known") }
            }
            _ = sim.run(atMost: seconds(3)) { !state.isStandby }
        }
        // A stream that began and ended between two health checks was never seen. The operator follows the hint.
        if state.isStandby, isPositionUnknown {
            sim.leader?.daemon.request(.promoteStandby(maxLagBytes: nil), overrides: ["standby.ready"]) { _ in }
        }
        expectWhole()
        if let primary = sim.primary, other.missing(on: primary) > 0 { sim.violate("CH7", "rows of the other cluster are missing") }
    }

    private func expectNoWriter() {
        if let writer = sim.machines.first(where: \.postgres.isWritable) {
            sim.violate("CH6", "\(writer.name) writes in a demoted cluster")
        }
    }

    private func expectWhole() {
        let limit = 2 * SimRun.recoveryLimit + 2 * milliseconds(sim.plan.recoveryTime?.upperBound ?? 0)
        guard sim.run(atMost: limit, until: { sim.complaint == nil }), let primary = sim.primary else {
            return sim.violate("CH13", "after a demotion: \(sim.complaint ?? "")")
        }
        sim.judgeCommits(on: primary)
    }
}
