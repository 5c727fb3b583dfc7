import ClusterModel
import FailoverCore
import NodeCore

/// The faults and orders that only the swarm's features bring.
final class SimFeatureFaults {
    private unowned let sim: Simulation
    private var random: SimRandom
    private var isActive = true
    private var revertedMachine: SimMachine?
    private var wasFailoverRefused: Bool = false
    private var timedFaultsLeft = 4
    private var lagEndsAt: Int64 = 0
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
        case .revertData: revertData(of: random.chance(0.5) ? sim.primary ?? machine : machine, after: random.time(2000...7000))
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
        case .upgrade: upgrade(sim.machines.first { $0.programLevel < SimPlan.nextLevel })
        case .finalizeUpgrade: sim.operators?.ask(.finalizeUpgrade)
        case .slowNetwork:
            (sim.network.weather.tailRate, sim.network.weather.tail) = (0.5, 50...random.real(200...1500))
            sim.after(random.time(1000...4000)) { [self] in if isActive { sim.network.weather = sim.plan.weather } }
        case .lagThenLose: lagThenLosePrimary()
        case .isolateThenFailover: isolateThenFailOver()
        case .outrunReplicas: outrunReplicas()
        case .outrunReplay: outrunReplay()
        case .loseSite, .cutSites, .slowSites: sim.inject(siteFault: fault, at: machine)
        default: break
        }
    }

    func reached(_ moment: SimPlan.Moment, on machine: SimMachine) {
        guard timedFaultsLeft > 0, random.chance(moment == .leaseRequested ? 0.1 : 0.6) else { return }
        timedFaultsLeft -= 1
        let faults: [SimPlan.Fault] = [.crash, .crash, .killServer, .killDaemon, .oneWay, .isolateLeader, .isolatePrimary, .failover]
        sim.after(random.time(moment == .slotsCopied ? 100...900 : 0...20)) { [self] in
            guard isActive, let fault = random.pick(faults) else { return }
            sim.faults?.inject(fault, moment == .slotsCopied ? sim.primary ?? machine : machine)
        }
    }

    /// Replicas are nearly always level, and then any of them is a good choice. Here one falls behind; the others may fall silent or lose
    /// their latest WAL; and then the primary goes, at once or while the synchronous set changes.
    private func lagThenLosePrimary() {
        guard sim.now >= lagEndsAt, let primary = sim.primary,
            let lagging = random.pick(sim.machines.filter { $0 !== primary && $0.postgres.isStreaming })
        else { return }
        lagEndsAt = sim.now + random.time(7000...12_000)
        lagging.postgres.streamStalledUntil = lagEndsAt
        let others = sim.machines.filter { $0 !== primary && $0 !== lagging && $0.kind == .data }
        var delay = random.time(200...1500)
        if random.chance(0.25), let holder = others.first, revertedMachine == nil {
            delay = random.time(2000...3500)
            revertData(of: holder, after: delay)
        } else if random.chance(0.6) {
            sim.after(delay) { [self] in for other in others where isActive { silence(other.postgres) } }
            if random.chance(0.5) { delay += random.time(3500...5000) }
        }
        sim.after(delay + random.time(0...300)) { [self] in if isActive { lose(primary, lagging: lagging) } }
    }

    /// A batch job leaves the slow replica some seconds to replay. Often the primary is then lost while another one lacks the last WAL.
    private func outrunReplay() {
        guard let slow = sim.plan.slowReplay, let primary = sim.primary, sim.machines[slow.machine].postgres.replay.backlog == 0 else {
            return
        }
        let bytes: UInt64 = min(bulkBytesLeft, slow.bytesPerSecond * UInt64(random.int(4...12)))
        bulkBytesLeft -= bytes
        if bytes > 0 { primary.postgres.writeWAL(bytes: bytes) }
        guard random.chance(0.8) else { return }
        sim.after(random.time(100...1000)) { [self] in
            let others: [SimMachine] = sim.machines.filter { $0 !== primary && $0.index != slow.machine && $0.postgres.isStreaming }
            guard isActive, let lagging = random.pick(others) else { return }
            for other in others { other.postgres.streamStalledUntil = sim.now + random.time(1000...5000) }
            sim.after(random.time(200...600)) { [self] in if isActive { lose(primary, lagging: lagging) } }
        }
    }

    /// An operator replaces a primary that cannot hear of it, and that may keep running under a restart hold.
    private func isolateThenFailOver() {
        guard let primary = sim.primary else { return }
        if random.chance(0.5) { primary.daemon.request(.takeHold(seconds: random.real(6...10))) { _ in } }
        sim.after(random.time(200...600)) { [self] in
            guard isActive else { return }
            sim.faults?.inject(.mutePrimary, primary)
            sim.after(random.time(0...1000)) { [self] in sim.operators?.ask(.failover(to: nil, allowDataLossBytes: nil)) }
        }
    }

    /// The consumer reads a bulk load that no replica receives, and the primary is lost.
    private func outrunReplicas() {
        guard let primary = sim.primary else { return }
        for machine in sim.machines { machine.postgres.streamStalledUntil = max(machine.postgres.streamStalledUntil, sim.now + seconds(2)) }
        inject(.bulkLoad, primary)
        sim.after(random.time(200...1800)) { [self] in if isActive { sim.faults?.inject(.crash, primary) } }
    }

    private func silence(_ postgres: SimPostgres) {
        if let stream = postgres.server?.upstream { postgres.close(stream) }
        postgres.freeze()
        sim.after(random.time(8000...14_000)) { if !postgres.machine.isSuspended { postgres.thaw() } }
    }

    private func lose(_ primary: SimMachine, lagging: SimMachine) {
        guard let fault = random.pick([.crash, .crash, .isolatePrimary, .suspend, .killServer, .switchover] as [SimPlan.Fault]) else {
            return
        }
        guard fault == .switchover else { return sim.faults?.inject(fault, primary) ?? () }
        sim.operators?.ask(.switchover(to: lagging.name, maxLagBytes: nil, maxTransactionSeconds: nil))
    }

    /// The operator corrects what no node can: broken files and small disks.
    func heal() {
        isActive = false
        sim.consumer?.pausedUntil = 0
        sim.network.sites = sim.plan.sites
        for machine in sim.machines {
            machine.postgres.promotionObstacle = nil
            machine.postgres.streamStalledUntil = 0
            machine.postgres.volume.capacity = 100 * SimVolume.dataBytes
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
        machine.programLevel = SimPlan.nextLevel
    }

    /// SE12: one data volume in a run comes back as an older snapshot. The commits beyond the last position that the node has recorded
    /// for itself are not promised (docs/guarantees.md, "Not promised").
    private func revertData(of machine: SimMachine, after delay: Int64) {
        let files = machine.postgres.files
        guard revertedMachine == nil, machine.isUp, files.isPresent, files.marker == nil else { return }
        revertedMachine = machine
        let revert = machine.snapshotData()
        sim.after(delay) { [self] in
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
    ///
    /// After a refusal the intervals vary. A node with a slow clock reports so rarely that it counts as silent before each report, and
    /// a fixed interval can meet that moment every time.
    private func followHints() {
        sim.after(seconds(7) + (wasFailoverRefused ? random.time(0...2000) : 0)) { [self] in
            followHints()
            guard let leader = sim.leader else { return }
            let hints = leader.daemon.look { $0.view(now: leader.stamp, wallTime: sim.wallTime).hints ?? [] } ?? []
            for (index, step) in hints.flatMap(\.steps).enumerated() {
                sim.after(seconds(Double(index))) { [self] in run(command: step.command.split(separator: " ").map(String.init)) }
            }
        }
    }

    private func run(command words: [String]) {
        guard sim.operators?.followsHints == true else { return }
        if words.contains("cancel"), let id = words.last { sim.operators?.ask(.cancelOperation(id: id)) }
        guard let machine = sim.machines.first(where: { words.contains($0.name.rawValue) }) else { return }
        if words.contains("reinit") {
            sim.operators?.ask(.reinitialize(node: machine.name, from: nil, method: .basebackup))
        } else if words.contains("nofailover=false") {
            var tags = NodeTagValues()
            tags.nofailover = false
            sim.operators?.ask(.tag(node: machine.name, set: tags, removed: []))
        } else if words.contains("--allow-unknown-loss") {
            machine.giveUpMissingCommits()
            sim.mark("loss accepted")
            sim.operators?.ask(.failover(to: machine.name, allowDataLossBytes: .max)) { [self] result in
                if case .failure = result { wasFailoverRefused = true }
            }
        }
    }
}
