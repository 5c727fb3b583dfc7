import ClusterModel
import FailoverCore
import NodeCore
import RaftCore

/// D48: of two data nodes, the primary is lost for good while the other one is cloned or rewound. If that one's files are intact, an
/// operator must be able to promote it.
enum SimSourceLoss {
    static func run(in sim: Simulation) {
        guard let state = sim.leaderState, state.dataNodes.count == 2, state.paused == nil, let primary = sim.primary,
            state.sortedNodes.count >= 3, sim.leader?.daemon.look({ $0.raft.membership.voters.count }) == state.sortedNodes.count,
            state.dataNodes.allSatisfy({ !state.isBarred($0) && !$0.drained }),
            let replica = sim.machine(state.dataNodes.first { $0.name != primary.name }?.name)
        else { return }
        let rewinds = sim.random.chance(0.5)
        let (survivor, source) = rewinds ? (primary, replica) : (replica, primary)
        if rewinds {
            guard diverge(primary, from: replica, in: sim) else { return }
        } else {
            sim.operators?.ask(.reinitialize(node: replica.name, from: nil, method: .basebackup))
        }
        guard sim.run(atMost: seconds(20), until: { survivor.postgres.replacement != nil }) else { return }
        let delay = sim.random.time(0...1000)
        // A random moment would hardly ever fall between the end of a clone and its first stream.
        let isAtEndOfClone = !rewinds && delay < milliseconds(300)
        if isAtEndOfClone {
            guard sim.run(atMost: seconds(20), until: { survivor.postgres.files.marker == .cloneComplete }) else { return }
        } else if rewinds, delay < milliseconds(300) {
            guard sim.run(atMost: seconds(20), until: { survivor.postgres.files.isTorn }) else { return }
            sim.mark("source lost while pg_rewind writes")
        } else {
            sim.run(for: delay)
        }
        sim.tell("\(source.name) is lost for good")
        source.destroy()
        sim.run(for: seconds(2))
        if isAtEndOfClone {
            // Once the failover has begun, the clone has to start without a primary.
            sim.run(for: seconds(10))
            survivor.crash()
            survivor.boot()
            sim.mark("clone starts without its source")
        }
        let files = survivor.postgres.files
        // A rewind needs its source's WAL until it has streamed.
        guard files.isPresent, !files.isTorn, files.marker != .rewindComplete else { return }
        sim.mark("last copy promoted")
        if !promote(survivor, in: sim) { sim.violate("D48", "\(survivor.name) has intact data, and cannot be promoted") }
    }

    /// The primary crashes with WAL that only it has, and returns after the failover.
    private static func diverge(_ primary: SimMachine, from replica: SimMachine, in sim: Simulation) -> Bool {
        primary.postgres.append(row: nil)
        primary.postgres.files.flushed = primary.postgres.files.records.count
        primary.crash()
        let hasFailedOver = sim.run(atMost: seconds(20)) { sim.primary === replica }
        if sim.random.chance(0.3) {
            // It was started as a standby meanwhile, and crashed again.
            (primary.postgres.files.wasStandby, primary.postgres.files.hasStandbySignal) = (true, true)
            primary.postgres.files.state = .inArchiveRecovery
            sim.mark("crashed standby diverged")
        }
        // AG29: the only other copy is rewound only on an operator's command.
        if sim.random.chance(0.7) { sim.operators?.ask(.reinitialize(node: primary.name, from: nil, method: .rewind)) }
        primary.boot()
        return hasFailedOver
    }

    /// `pgbastion failover NODE --allow-unknown-loss`, repeated while it is refused.
    private static func promote(_ survivor: SimMachine, in sim: Simulation) -> Bool {
        survivor.giveUpMissingCommits()
        var promotable = NodeTagValues()
        promotable.nofailover = false
        let end = sim.now + SimRun.recoveryLimit + 2 * milliseconds(sim.plan.recoveryTime?.upperBound ?? 0)
        while sim.now < end, sim.checks.violation == nil {
            if sim.leaderState?.dataNodes.contains(where: { $0.name == survivor.name && $0.tags.nofailover }) == true {
                sim.operators?.ask(.tag(node: survivor.name, set: promotable, removed: []))
            }
            sim.operators?.ask(.failover(to: survivor.name, allowDataLossBytes: .max))
            if sim.run(atMost: sim.random.time(4000...7000), until: { sim.primary === survivor }) { return true }
        }
        return false
    }
}
