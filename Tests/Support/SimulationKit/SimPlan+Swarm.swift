import ClusterModel
import FailoverCore
import NodeCore
import RaftCore

/// The swarm: each seed draws every feature independently, on top of the faults of `basic`.
extension SimPlan {
    package static func swarm(_ seed: UInt64) -> SimPlan {
        var plan = SimPlan.basic(seed)
        var random = SimRandom(seed: seed &* 0x27D4_EB2F &+ 53)
        var counts = SimRandom(seed: seed &* 0x1656_67B1 &+ 71)
        // By the last digit, which no seed of a named regression or a mutation had, so that those stay what they were.
        let drawsNodeCount = seed % 10 == 9
        if drawsNodeCount { plan.nodes = max(plan.nodes, counts.int(3...5)) }
        let drawsSites = seed % 10 == 8
        if drawsSites { plan.nodes = counts.pick([3, 3, 4, 5, 5, 5, 6]) ?? 5 }
        plan.drawMembers(&random)
        plan.drawStorage(&random)
        plan.drawOperations(&random)
        plan.drawTiming(&random)
        if drawsNodeCount { plan.drawNodeCount(&counts) }
        plan.drawDisturbances(&random)
        plan.archives = !plan.followsAnother
        plan.hasForeignTimeline = seed % 20 == 13
        plan.drawEnding(&random)
        if drawsSites { plan.drawSites(&counts) }
        if [4, 7, 27, 44, 87].contains(seed % 100) { plan.drawShutdown(&counts) }
        if [19, 39, 43, 56, 66, 77, 94].contains(seed % 100) { plan.drawReplaySpeed(&counts) }
        return plan
    }

    private mutating func drawReplaySpeed(_ random: inout SimRandom) {
        slowReplay = (random.int(0...nodes - witnesses - 1), UInt64(random.int(1...3)) << 20)
        faults += Array(repeating: .outrunReplay, count: 2 + faults.count / 2) + [.switchover]
        // These expect a quick promotion.
        (losesMachine, losesSource, ending) = (false, false, nil)
    }

    private mutating func drawShutdown(_ random: inout SimRandom) {
        if random.chance(0.6) { backendExitTime = 300...random.real(1000...6000) }
        hasStuckConsumer = backendExitTime == nil || random.chance(0.5)
        faults += [.switchover, .switchover, .restartServer]
        // These expect a quick stop.
        (losesMachine, losesSource, ending) = (false, false, nil)
    }

    private mutating func drawSites(_ random: inout SimRandom) {
        if nodes == 5, witnesses == 0, tags.isEmpty, random.chance(0.6) { witnesses = 1 }
        if random.chance(0.25) { drawNodeCount(&random) }
        sites = SimSites(nodes: nodes, witnesses: witnesses, &random)
        // The strongest promise. Independent draws combine these two too rarely.
        if [38, 78].contains(seed % 100) {
            settings.policy.synchronousMode = .strict
            sites?.settings.synchronous = .remote
        }
        faults += [.loseSite, .loseSite, .cutSites, .cutSites, .slowSites].filter { _ in random.chance(0.6) }
        // These expect a local network, and that every replica may take over.
        (disturbances, losesMachine, losesSource) = ([], false, false)
        guard !breaksClocks, !hasConsumer, !faults.contains(.revertData), ending == nil || random.chance(0.8) else { return }
        ending = .siteLoss
    }

    private mutating func drawEnding(_ random: inout SimRandom) {
        guard !breaksClocks, !losesMachine, !losesSource, !hasConsumer, programLevels.isEmpty, !faults.contains(.revertData) else { return }
        ending = random.pick([.majorUpgrade, .majorUpgrade, .demotion, .differingReplica, nil]) ?? nil
    }

    private mutating func drawDisturbances(_ random: inout SimRandom) {
        if random.chance(0.3) { faults += [.cutAllLinks, .stallAllDisks, .suspendAll].filter { _ in random.chance(0.6) } }
        if random.chance(0.2) { settings.policy.suspensionTimeout = .seconds(random.int(0...4)) }
        guard !breaksClocks else { return }
        losesMachine = nodes >= 3 && random.chance(0.2)
        losesSource = !losesMachine && witnesses > 0 && nodes - witnesses == 2
        guard programLevels.isEmpty, settings.policy.suspensionTimeout == PolicySettings().suspensionTimeout, random.chance(0.3) else {
            return
        }
        disturbances = (0..<2).compactMap { _ in random.pick(SimDisturbance.Kind.allCases).map { SimDisturbance(kind: $0, &random) } }
    }

    private mutating func drawNodeCount(_ random: inout SimRandom) {
        let replicas = nodes - witnesses - 1
        settings.policy.namesStandbys = random.chance(0.3)
        guard replicas >= 2 else { return }
        settings.policy.synchronousNodeCount = random.int((settings.policy.namesStandbys ? 1 : 2)...min(3, replicas))
        settings.policy.synchronousMode = random.pick([.strict, seed % 3 == 0 ? .quorum : nil]) ?? nil
        faults += [.lagThenLose, .failover, .switchover]
    }

    private mutating func drawMembers(_ random: inout SimRandom) {
        if nodes >= 3, random.chance(0.2) { witnesses = nodes == 3 ? 1 : random.int(1...2) }
        let dataNodes = nodes - witnesses
        if dataNodes >= 2, random.chance(witnesses > 0 ? 0.8 : 0.3) {
            settings.policy.synchronousMode = random.pick([nil, .strict, .quorum, .off]) ?? nil
        }
        if random.chance(0.25) {
            // One node at least may always take over.
            tags = (0..<dataNodes).map { SimPlan.drawnTags(&random, nodes: dataNodes, mayBeBarred: $0 > 1) }
            if random.chance(0.5) { faults += [.tag, .tag] }
        }
        encrypts = random.chance(0.25)
        guard random.chance(0.2) else { return }
        // Half of these clusters begin below the floor, as those of the first releases did.
        foundingLevel = random.chance(0.5) ? FeatureLevel.first : nil
        // The founder runs the older program, as in a cluster that is being upgraded.
        programLevels = (0..<nodes).map { $0 == 0 || random.chance(0.4) ? FeatureLevel.supported : SimPlan.nextLevel }
        faults += [.upgrade, .upgrade, .finalizeUpgrade]
    }

    private mutating func drawStorage(_ random: inout SimRandom) {
        disks = (0..<nodes).map { _ in Disk(copies: random.pick([1.5, 2.5, 3.5, 100]) ?? 100, isMountPoint: random.chance(0.6)) }
        if random.chance(0.25) { faults += [.reseed, .reseed] }
        if random.chance(0.15) { recoveryTime = random.chance(0.2) ? 32_000...40_000 : 500...6000 }
        if random.chance(0.15) { faults += [.revertData, .revertData] }
        if random.chance(0.3) { faults.append(.compactLog) }
        guard random.chance(0.2) else { return }
        hasConsumer = true
        faults += [.bulkLoad, .pauseConsumer].filter { _ in random.chance(0.5) } + [.isolatePrimary, .failover, .switchover]
        // Replicas restart for their copies once the slot is 30 s old.
        if random.chance(0.7) { warmUpTime = seconds(random.real(26...36)) }
    }

    private mutating func drawOperations(_ random: inout SimRandom) {
        if random.chance(0.2) {
            settings.policy.asksBeforePromotion = true
            hookRefusalRate = random.real(0...0.5)
            if random.chance(0.3) { hookTime = 50...4000 }
        }
        if random.chance(0.25) { faults.append(.schedule) }
        if random.chance(0.2) { faults.append(.breakReadiness) }
    }

    private mutating func drawTiming(_ random: inout SimRandom) {
        if random.chance(0.5) { moments = Set(Moment.allCases.filter { _ in random.chance(0.35) }) }
        if hasConsumer, random.chance(0.5) { moments.insert(.slotsCopied) }
        // Several times, so that it is drawn among many faults.
        if nodes >= 2, random.chance(0.4) { faults += Array(repeating: .lagThenLose, count: 1 + faults.count / 3) }
        if random.chance(0.3) { faults += [.slowNetwork, .slowNetwork] }
        if random.chance(0.15) { replayLag = 50...random.real(200...1500) }
        if random.chance(0.25) { settings.raft.maxAppendEntries = 1 }
        if nodes >= 3, random.chance(0.15) { faults += [.isolateThenFailover, .isolateThenFailover] }
        guard hasConsumer else { return }
        if random.chance(0.3) { consumerLag = random.int(200...800) } else if nodes >= 2 { faults += [.outrunReplicas, .outrunReplicas] }
        if random.chance(0.4) { slotAdvanceFailureRate = 0.8 }
    }

    /// The features that this plan uses, for the swarm's check of its own coverage.
    var featureNames: [String] {
        let features: [(Bool, String)] = [
            (witnesses > 0, "witness"), (settings.policy.synchronousMode == .strict, "strict"), (!tags.isEmpty, "tags"),
            (encrypts, "encryption"), (!programLevels.isEmpty, "mixed levels"), (hasConsumer, "consumer"),
            (settings.policy.namesStandbys, "named standbys"), (sites != nil, "sites"),
        ]
        return features.filter(\.0).map(\.1)
    }
}
