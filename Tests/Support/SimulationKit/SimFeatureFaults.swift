import ClusterModel
import FailoverCore
import NodeCore

/// The faults and orders that only the swarm's features bring.
final class SimFeatureFaults {
    private unowned let sim: Simulation
    private var random: SimRandom
    private var isActive = true
    private var revertedMachine: SimMachine?
    /// Limit: beyond the margin of the WAL gap nothing is promised to a consumer.
    private var bulkBytesLeft: UInt64 = 100 << 20

    init(_ sim: Simulation) {
        self.sim = sim
        random = SimRandom(seed: sim.plan.seed ^ 0xFEA7)
    }

    func inject(_ fault: SimPlan.Fault, _ machine: SimMachine) {
        switch fault {
        case .reseed:
            let keepOld = random.pick([nil, 0, 0, 3600] as [UInt64?]) ?? nil
            sim.operators?.ask(.reinitialize(node: machine.name, from: nil, method: .basebackup, keepOldSeconds: keepOld))
        case .revertData: revertData(of: random.chance(0.5) ? sim.primary ?? machine : machine)
        case .compactLog: for machine in sim.machines where machine.daemon.isAtWork { machine.daemon.request(.snapshot) { _ in } }
        case .bulkLoad:
            let bytes = min(bulkBytesLeft, UInt64(random.int(1...80)) << 20)
            guard bytes > 0, let postgres = sim.machines.map(\.postgres).first(where: \.isWritable) else { return }
            bulkBytesLeft -= bytes
            postgres.writeWAL(bytes: bytes)
        case .pauseConsumer: sim.consumer?.pausedUntil = sim.now + random.time(500...8000)
        case .schedule: schedule(on: machine)
        case .breakReadiness:
            machine.postgres.promotionObstacle = "could not open configuration file"
            sim.after(random.time(1000...10_000)) { machine.postgres.promotionObstacle = nil }
        case .upgrade: upgrade(sim.machines.first { $0.programLevel < FeatureLevel.supported })
        case .finalizeUpgrade: sim.operators?.ask(.finalizeUpgrade)
        default: break
        }
    }

    /// The operator corrects what no node can: broken files and small disks.
    func heal() {
        isActive = false
        sim.consumer?.pausedUntil = 0
        for machine in sim.machines {
            machine.postgres.promotionObstacle = nil
            machine.postgres.volume?.capacity = 100 * SimVolume.dataBytes
        }
        if revertedMachine != nil { followHints() }
    }

    private func schedule(on machine: SimMachine) {
        let actions: [PlannedChange.Action] = [
            .switchover(to: random.chance(0.5) ? machine.name : nil, maxLagBytes: nil, maxTransactionSeconds: nil),
            .restart(node: machine.name), .restartPending(node: nil),
        ]
        guard let action = random.pick(actions) else { return }
        if case .restartPending = action {
            for machine in sim.machines where machine.kind == .data { machine.postgres.awaitsRestart = true }
        }
        sim.operators?.ask(.plan(action, at: sim.wallTime + Int64(random.int(500...5000)), zoneMinutes: 0))
    }

    private func upgrade(_ machine: SimMachine?) {
        guard let machine, machine.daemon.isAtWork, !machine.guardian.process.isFrozen else { return }
        machine.daemon.kill()
        machine.programLevel = FeatureLevel.supported
    }

    /// SE12: one data volume in a run comes back as an older snapshot. The commits beyond the last position that the node has recorded
    /// for itself are not promised (docs/guarantees.md, "Not promised").
    private func revertData(of machine: SimMachine) {
        let files = machine.postgres.files
        guard revertedMachine == nil, machine.isUp, files.isPresent, files.marker == nil else { return }
        revertedMachine = machine
        let revert = machine.snapshotData()
        sim.after(random.time(2000...7000)) { [self] in
            guard isActive, machine.isUp, machine.postgres.files.dataID == files.dataID else { return }
            machine.crash()
            let recorded = machine.disk.progress.positions[machine.name].flatMap { $0.dataID == files.dataID ? $0.position.lsn : nil }
            let unnoticed = machine.postgres.files.records.filter { $0.end > max(files.flushedEnd, recorded?.rawValue ?? 0) }
            sim.checks.commits.giveUp(rows: unnoticed.compactMap(\.row))
            revert()
            sim.mark("volume reverted")
            sim.after(random.time(300...3000)) { machine.boot() }
        }
    }

    /// After a revert, the cluster may wait for an operator, who does what `status` suggests.
    private func followHints() {
        sim.after(seconds(15)) { [self] in
            followHints()
            guard let leader = sim.leader else { return }
            let hints = leader.daemon.look { $0.view(now: leader.stamp, wallTime: sim.wallTime).hints ?? [] } ?? []
            for words in hints.flatMap(\.steps).map({ $0.command.split(separator: " ").map(String.init) }) {
                guard let machine = sim.machines.first(where: { words.contains($0.name.rawValue) }) else { continue }
                if words.contains("reinit") {
                    sim.operators?.ask(.reinitialize(node: machine.name, from: nil, method: .basebackup))
                } else if words.contains("--allow-unknown-loss") {
                    machine.giveUpMissingCommits()
                    sim.mark("loss accepted")
                    return sim.operators?.ask(.failover(to: machine.name, allowDataLossBytes: .max)) ?? ()
                }
            }
        }
    }
}
