import ClusterModel
import FailoverCore
import NodeCore

/// What one run is made of: everything that is chosen before it begins.
package struct SimPlan: Sendable {
    package enum Fault: String, Sendable, CaseIterable {
        case killDaemon, freezeDaemon, killGuard, freezeGuard, killPostmaster, freezePostgres, killServer
        case crash, crashAll, suspend, partition, oneWay, isolatePrimary, isolateLeader, mutePrimary, stallDisk, unkillable
        case failover, switchover, pause, transfer, removeNode, stopDaemon, reinitialize
        case drain, fence, restartServer, takeHold, cancel
        case tag, reseed, revertData, compactLog, bulkLoad, pauseConsumer, schedule, breakReadiness, upgrade, finalizeUpgrade
        case slowNetwork, lagThenLose, isolateThenFailover, outrunReplicas, cutAllLinks, stallAllDisks, suspendAll
        case loseSite, cutSites, slowSites, outrunReplay

        /// Drawn apart from the others, so that the seeds of named regressions stay what they were.
        static let orders: [Fault] = [.drain, .fence, .restartServer, .takeHold, .cancel]
        /// Drawn with their features, by `swarm`.
        static let ofFeatures: [Fault] = Array(allCases.drop { $0 != .tag })
    }

    /// A point of the protocol at which a fault does the most harm.
    package enum Moment: Sendable, CaseIterable { case voted, leaseRequested, pledged, promoted, synchronousChange, slotsCopied }

    package enum Ending: Sendable { case majorUpgrade, demotion, differingReplica, siteLoss }

    package struct Disk: Sendable {
        /// Its size, in copies of the data.
        var copies: Double
        var isMountPoint: Bool
    }

    package var seed: UInt64
    package var nodes = 3
    package var weather = SimNetwork.Weather()
    package var clockRates: ClosedRange<Double> = 0.99...1.01
    /// Milliseconds.
    package var fsync: ClosedRange<Double> = 0.2...4
    package var startTime: ClosedRange<Double> = 50...250
    /// What a start takes on top after a crash.
    package var recoveryTime: ClosedRange<Double>?
    /// How long a replica needs to stop receiving and to say what it has.
    package var answerTime: ClosedRange<Double> = 40...150
    package var promotionTime: ClosedRange<Double> = 20...120
    package var replayLag: ClosedRange<Double> = 0.5...8
    var replaysSlowly: Bool { replayLag.upperBound > 100 }
    package var clientInterval: ClosedRange<Double> = 30...80
    package var startFailureRate = 0.0
    package var actionFailureRate = 0.0
    package var usesCodec = false
    /// The cluster follows another one's primary (`standby_cluster`).
    package var followsAnother = false
    /// Members prove the secret, and servers offer TLS (AG24); the first machine's turns it off and on again.
    package var encrypts = false
    /// What each machine's file says of its part; empty: nothing, and servers do not tell their slots.
    package var tags: [NodeTagValues] = []
    package var sites: SimSites?
    /// Clocks run outside AS1 and schedulers outside AS2: PR1 is off, PR2 must hold all the same.
    package var breaksClocks = false
    package var settings = NodeSettings()
    /// Machines whose `before_promotion` refuses, by index.
    package var refusing: Set<Int> = []
    package var hookRefusalRate = 0.0
    package var hookTime: ClosedRange<Double> = 50...300
    /// So many of the last machines are witnesses.
    package var witnesses = 0
    /// The feature level of each machine's program at first; empty: the present one.
    package var programLevels: [UInt32] = []
    /// The level at which the cluster is created; nil: that of its founder's program.
    var foundingLevel: UInt32?
    /// Stands in for the next release, to which a cluster with `programLevels` is upgraded.
    static let nextLevel: UInt32 = FeatureLevel.supported + 1
    package var archives = false
    /// A test restore archives a timeline of its own.
    package var hasForeignTimeline = false
    /// Empty: disks never fill, and a clone is not planned.
    package var disks: [Disk] = []
    /// A subscription reads a logical slot.
    package var hasConsumer = false
    /// By how many WAL records the consumer stays behind while faults go on.
    package var consumerLag = 0
    package var slotAdvanceFailureRate = 0.0
    /// How long a primary's backends take to exit in a fast shutdown; nil: no time.
    package var backendExitTime: ClosedRange<Double>?
    /// Every primary has a logical consumer that never confirms anything.
    package var hasStuckConsumer: Bool = false
    /// The machine whose server replays only so many bytes a second.
    package var slowReplay: (machine: Int, bytesPerSecond: UInt64)?
    /// Only then does the guard watch a shutdown, so that the other seeds stay what they were.
    var delaysShutdown: Bool { backendExitTime != nil || hasStuckConsumer }
    /// Between the moment the cluster is complete and the first fault.
    package var warmUpTime: Int64 = 0
    /// Before the faults, one after another: the primary must ride out each of them.
    package var disturbances: [SimDisturbance] = []
    /// After the faults have healed, one machine is lost for good.
    package var losesMachine = false
    /// After the faults have healed, the source of a clone or rewind is lost for good.
    package var losesSource = false
    /// After the faults have healed, if no machine is lost.
    package var ending: Ending?
    package var faults: [Fault] = []
    /// The moments at which further faults are injected.
    package var moments: Set<Moment> = []
    /// Between two faults, in milliseconds.
    package var faultInterval: ClosedRange<Double> = 500...4000
    /// How long faults go on once the cluster is complete.
    package var faultTime = seconds(14)

    package init(seed: UInt64, nodes: Int = 3) {
        self.seed = seed
        self.nodes = nodes
    }

    /// Each seed draws a random subset of faults and rates, for a cluster with default settings.
    ///
    /// - Parameter faultTime: nil: the usual time.
    package static func basic(_ seed: UInt64, faultTime: Int64? = nil) -> SimPlan {
        var random = SimRandom(seed: seed &* 0x9E37_79B9 &+ 17)
        var plan = SimPlan(seed: seed)
        plan.nodes = [3, 3, 3, 3, 3, 3, 5, 5, 2, 1][random.int(0...9)]
        plan.usesCodec = seed % 50 == 0
        plan.faults = Fault.allCases.filter { !Fault.orders.contains($0) && !Fault.ofFeatures.contains($0) }
            .filter { _ in random.chance(0.35) }
        if plan.nodes < 3 { plan.faults.removeAll { $0 == .removeNode } }
        if random.chance(0.5) { plan.weather.loss = random.real(0...0.15) }
        if random.chance(0.3) { plan.weather.delay = 0.2...random.real(2...20) }
        if random.chance(0.3) { plan.weather.tailRate = random.real(0...0.03) }
        if random.chance(0.4) { plan.weather.tail = 20...random.real(400...6000) }
        if random.chance(0.3) { plan.weather.duplication = random.real(0...0.3) }
        if random.chance(0.3) { plan.fsync = 1...random.real(5...20) }
        if random.chance(0.2) { plan.actionFailureRate = random.real(0...0.15) }
        if random.chance(0.2) { plan.startFailureRate = random.real(0...0.3) }
        if random.chance(0.2) { plan.promotionTime = 50...random.real(200...1500) }
        if random.chance(0.3) { plan.faultInterval = 100...1500 }
        if random.chance(0.2) { plan.settings.policy.leaseMilliseconds = Int64(random.int(1000...6000)) }
        if plan.nodes >= 3, random.chance(0.12) {
            plan.breaksClocks = true
            plan.clockRates = 0.3...1.5
        }
        var orders = SimRandom(seed: seed &* 0x85EB_CA6B &+ 29)
        if seed % 2 == 0 { plan.faults += Fault.orders.filter { _ in orders.chance(0.4) } }
        plan.settings.policy.pauseLeaseMilliseconds = 8000
        if let faultTime { plan.faultTime = faultTime }
        if let rule = [nil, VirtualAddressRule.leader, .primary][Int(seed % 3)] { plan.follows(rule) }
        plan.settings.policy.restartHoldMilliseconds = Int64(random.int(5000...20_000))
        return plan
    }

    /// Every machine may have the virtual address (VI1).
    package mutating func follows(_ rule: VirtualAddressRule) {
        settings.virtualAddress = VirtualAddressSettings(address: "10.0.0.100/24", interface: "eth0", follows: rule)
    }

    static func drawnTags(_ random: inout SimRandom, nodes: Int, mayBeBarred: Bool) -> NodeTagValues {
        var values = NodeTagValues()
        if mayBeBarred, random.chance(0.4) { values.nofailover = true }
        if random.chance(0.3) { values.failoverPriority = random.int(1...3) }
        if random.chance(0.2) { values.nosync = true }
        if random.chance(0.3) { values.syncPriority = random.int(1...3) }
        if random.chance(0.3) { values.clonefrom = true }
        if random.chance(0.4) { values.replicatefrom = "node\(random.int(1...nodes))" }
        return values
    }

    /// The settings of one machine.
    func settings(of index: Int) -> NodeSettings {
        var own = settings
        if tags.indices.contains(index) { own.policy.tags = tags[index] }
        if let sites, sites.names.indices.contains(index) { (own.policy.site, own.policy.sites) = (sites.names[index], sites.settings) }
        return own
    }

    /// Loss and jitter, and nothing else (CH17).
    package static func calm(_ seed: UInt64) -> SimPlan {
        var plan = SimPlan(seed: seed)
        plan.weather.loss = 0.2
        plan.weather.delay = 0.2...20
        plan.weather.tailRate = 0.02
        plan.weather.tail = 20...300
        return plan
    }
}
