import ClusterModel
import FailoverCore
import NodeCore
import RaftCore

/// All checkers of one run; the first violation ends it.
package final class SimChecks {
    package struct Violation: Sendable, CustomStringConvertible {
        package var rule: String
        package var what: String
        package var at: Int64
        package var description: String { "\(rule) at \(at / 1_000_000) ms: \(what)" }
    }

    package private(set) var violation: Violation?
    package private(set) var raft = RaftSafetyChecker()
    package let writers: WriterChecker
    package let commits = CommitChecker()
    package let timelines = TimelineChecker()
    package let parts = PartChecker()
    package let proxies = ProxyChecker()
    let messages = MessageChecker()
    private let features = FeatureChecker()
    let sites = SiteChecker()
    /// The state of the highest index that anybody applied.
    package private(set) var newestState = ClusterState()
    private var newestIndex = LogIndex.zero

    /// The log and what only it knew were lost; a new one goes on from an archive.
    func restored(to state: ClusterState) {
        raft = RaftSafetyChecker()
        newestState = state
        newestIndex = .zero
        timelines.restored(to: state)
    }

    init(ignoresWriters: Bool) { writers = WriterChecker(isOff: ignoresWriters) }

    func report(_ rule: String, _ what: String, at: Int64) {
        if violation == nil { violation = Violation(rule: rule, what: what, at: at) }
    }

    /// After every step of a node.
    func observe(_ machine: SimMachine, _ node: BastionNode, _ sim: Simulation) {
        let advanced = raft.observe(machine.index, machine.memberID, node.raft, sim)
        // What a member of a lost cluster learns is no news of the restored one.
        guard advanced, !machine.isGhost else { return }
        if node.raft.appliedIndex > newestIndex {
            newestIndex = node.raft.appliedIndex
            let before = newestState
            newestState = node.state
            if newestState.lastToken > before.lastToken { writers.assigned(newestState.lastToken, sim) }
            if newestState.synchronous.rules.first != before.synchronous.rules.first { commits.rulesDropped(sim) }
            if newestState.synchronous.mode == .off, before.synchronous.mode != .off { commits.turnedOffAt = sim.now }
            if newestState.isStandby { commits.strictCount = 0 }
            commits.applied(newestState)
            timelines.applied(newestState, sim)
            parts.applied(newestState, sim)
            features.applied(newestState, sim)
            sites.applied(newestState, sim)
            sim.restore?.observed(newestState)
        }
    }
}

/// CH6, PR1: at every virtual instant at most one server can commit.
package final class WriterChecker {
    private var writer: Int?
    package private(set) var count = 0
    private let isOff: Bool

    init(isOff: Bool) { self.isOff = isOff }

    func began(_ machine: SimMachine, _ server: SimServer, _ sim: Simulation) {
        count += 1
        guard !isOff else { return }
        for other in sim.machines where other.index != machine.index {
            guard let rival = other.postgres.server, rival.phase == .primary, rival.process.isAlive, !rival.isRogue else { continue }
            // A frozen machine's server executes nothing; its guard kills before it can again.
            if other.isSuspended || rival.isSuspended { continue }
            sim.violate(
                "CH6",
                "\(machine.name) became writable under token \(server.token?.description ?? "none") while \(other.name) is writable under \(rival.token?.description ?? "none")"
            )
        }
        writer = machine.index
    }

    /// LE8: a token is assigned only after the servers of all earlier ones have stopped.
    func assigned(_ token: FencingToken, _ sim: Simulation) {
        // A restored cluster adopts a server that keeps running.
        let adopted = sim.checks.newestState.barrier?.accepted
        for machine in sim.machines where !isOff && !machine.isSuspended && machine.name != adopted {
            guard let server = machine.postgres.server, server.phase == .primary, !server.isSuspended, let old = server.token, old < token
            else { continue }
            sim.violate("LE8", "token \(token) is assigned while \(machine.name) is writable under \(old)")
        }
    }

    /// LE14: a suspended server runs again only under a lease, and never after its token was replaced.
    func resumed(_ machine: SimMachine, _ server: SimServer, _ sim: Simulation) {
        sim.mark("resumed")
        guard !isOff, let status = machine.guardian.core?.status else { return }
        if let token = server.token, token < sim.checks.newestState.lastToken, sim.checks.newestState.barrier == nil {
            sim.violate("CH6", "\(machine.name) runs again under token \(token), which was replaced")
        }
        if status.state != .primary || status.deadline.map({ $0.raw <= machine.stamp.raw }) == true {
            sim.violate("LE14", "\(machine.name) runs again without a lease")
        }
    }

    func ended(_ machine: Int) { if writer == machine { writer = nil } }

    /// After a suspended machine woke up and its guard ran. A server that resists SIGSTOP is killed a moment later, which LE15 checks.
    func woke(_ sim: Simulation) {
        let writable = sim.machines.filter { $0.postgres.server.map { $0.acceptsWrites && $0.failedSuspensions == 0 } ?? false }
        if writable.count > 1, !isOff {
            sim.violate("CH6", "writable at once: \(writable.map(\.name.rawValue).joined(separator: ", "))")
        }
    }
}

/// CH7, PR2: no acknowledged commit is missing from the surviving history in mode `quorum` or `strict` undegraded.
package final class CommitChecker {
    /// Rows acknowledged under protection, with when and where.
    private var protected: [UInt64: (at: Int64, on: NodeName)] = [:]
    private var acknowledgedRows: Set<UInt64> = []
    /// Acknowledged in any mode, and not lost by a failover that recorded a loss.
    private var surviving: Set<UInt64> = []
    /// When synchronous replication was last turned off.
    var turnedOffAt: Int64?
    /// The most replicas that a commit in settled strict mode has waited for. No run lowers `synchronous.node_count`, but a standby
    /// cluster has no mode.
    var strictCount = 0
    /// In mode `auto`, commits have waited for a replica, and ever since there have been two nodes that they may wait for.
    private var hasMinimum = false
    package var acknowledgedCount: Int { acknowledgedRows.count }
    package var protectedCount: Int { protected.count }

    func applied(_ state: ClusterState) {
        let usable = state.dataNodes.count { $0.standing != .refused && !$0.tags.nosync && $0.tags.replicatefrom == nil }
        let isAutomatic = state.synchronous.configured == nil && state.synchronous.mode != .off
        hasMinimum = isAutomatic && usable >= 3 && (hasMinimum || (state.synchronous.isSettled && !state.synchronous.degraded))
    }

    func acknowledged(_ row: UInt64, end: UInt64, on machine: SimMachine, _ sim: Simulation) {
        acknowledgedRows.insert(row)
        if sim.majorUpgrade?.isDiscarded(machine.postgres.files) == true { return }
        surviving.insert(row)
        sim.checks.sites.acknowledged(row, end: end, on: machine, sim)
        let synchronous = sim.checks.newestState.synchronous
        guard let server = machine.postgres.server else { return }
        let isCurrent = server.token == sim.checks.newestState.primary?.token
        if synchronous.mode == .strict, synchronous.isSettled, isCurrent, server.names.required == 0 {
            sim.violate("D20", "\(machine.name) acknowledged row \(row) without a replica in strict mode")
        }
        if isCurrent, server.names.required > 1 { sim.mark("several synchronous replicas") }
        if synchronous.mode == .strict, isCurrent, server.names.required < strictCount {
            sim.violate("D20", "\(machine.name) acknowledged row \(row) with \(server.names.required) of \(strictCount) replicas")
        }
        if synchronous.mode == .strict, synchronous.configured == .strict, synchronous.isSettled, isCurrent, synchronous.wanted > 1 {
            strictCount = server.names.required
        }
        if isCurrent, hasMinimum, server.names.required == 0 {
            sim.violate("D20", "\(machine.name) acknowledged row \(row) on one disk, with three data nodes and the default mode")
        }
        guard synchronous.mode != .off, !synchronous.degraded else { return }
        // A server that should be gone (AS1 broken) and never waited for standbys promised nothing.
        guard isCurrent || server.names.required > 0 else { return }
        protected[row] = (sim.now, machine.name)
        let isConfirmed = synchronous.rules.contains { rule in
            rule.required
                <= server.downstreams.count { stream in
                    stream.confirmed >= end && rule.members.contains { $0.node == stream.downstream.machine.name }
                }
        }
        if isCurrent, !isConfirmed { sim.violate("SE2", "\(machine.name) acknowledged row \(row) under none of the synchronous rules") }
    }

    /// SE2: the rules that remain still describe where the last protected commit is, unless a failover recorded a loss.
    func rulesDropped(_ sim: Simulation) {
        let state = sim.checks.newestState
        guard let row = protected.max(by: { ($0.value.at, $0.key) < ($1.value.at, $1.key) })?.key, !state.synchronous.rules.isEmpty,
            state.certificates.last?.provenZero != false, !sim.marks.contains("volume reverted")
        else { return }
        let isCovered = state.synchronous.rules.contains { rule in
            rule.required <= rule.members.count { sim.machine($0.node)?.postgres.files.records.lastIndex { $0.row == row } != nil }
        }
        if !isCovered { sim.violate("SE2", "row \(row) obeys none of the synchronous rules that remain") }
    }

    /// PR4: a server has been promoted; if it lacks an acknowledged row, its failover must not claim that nothing was lost.
    func promoted(_ machine: SimMachine, token: FencingToken?, _ sim: Simulation) {
        let lost = surviving.subtracting(machine.postgres.files.records.compactMap(\.row))
        surviving.subtract(lost)
        guard let row = lost.min(), !sim.plan.breaksClocks else { return }
        sim.mark("loss recorded")
        let state = sim.checks.newestState
        if state.operation?.isAutomatic == true, state.operation?.kind == .failover, state.synchronous.configured != .off {
            sim.violate("PR2", "the automatic failover to \(machine.name) has lost row \(row)")
        }
        guard let certificate = state.certificates.last(where: { $0.newToken == token }),
            certificate.provenZero || certificate.bytesMax == 0
        else { return }
        sim.violate("PR4", "the failover to \(machine.name) is recorded as lossless, and row \(row) is missing")
    }

    /// D19: a failover in mode `off` that records a loss may also lose rows from before the mode was turned off. Later rows stay
    /// protected, whatever the certificate says.
    func excuseLossInModeOff(of files: SimFiles, token: FencingToken?, _ sim: Simulation) {
        guard let turnedOffAt, let certificate = sim.checks.newestState.certificates.last(where: { $0.newToken == token }),
            certificate.mode == .off, !certificate.provenZero
        else { return }
        let rows = Set(files.records.compactMap(\.row))
        protected = protected.filter { $0.value.at > turnedOffAt || rows.contains($0.key) }
    }

    func wasAcknowledged(_ row: UInt64) -> Bool { acknowledgedRows.contains(row) }

    func giveUp(rows: [UInt64]) {
        for row in rows { protected[row] = nil }
        surviving.subtract(rows)
    }

    /// An operator accepted this node's data as what counts: what it lacks is given up.
    func accepted(_ files: SimFiles) {
        let rows = Set(files.records.compactMap(\.row))
        protected = protected.filter { rows.contains($0.key) }
        surviving.formIntersection(rows)
    }

    /// A server became writable: its WAL is the history that survives.
    func judge(_ files: SimFiles, on name: NodeName, _ sim: Simulation) {
        guard !protected.isEmpty else { return }
        let rows = Set(files.records.compactMap(\.row))
        guard let lost = protected.keys.filter({ !rows.contains($0) }).min(), let row = protected[lost] else { return }
        sim.violate("CH7", "row \(lost), acknowledged by \(row.on) at \(row.at / 1_000_000) ms, is missing on \(name)")
    }
}

/// CH10: tokens and timelines only grow; one promotion per token; no timeline on two branches.
package final class TimelineChecker {
    private var lastToken = FencingToken.never
    private var lastTimeline = TimelineID(0)
    private var promotedTokens: Set<FencingToken> = []
    private var usedTimelines: Set<UInt32> = []
    package private(set) var promotions = 0

    func applied(_ state: ClusterState, _ sim: Simulation) {
        if state.lastToken < lastToken { sim.violate("CH10", "the token fell from \(lastToken) to \(state.lastToken)") }
        if state.lastTimeline < lastTimeline { sim.violate("CH10", "the timeline fell from \(lastTimeline) to \(state.lastTimeline)") }
        lastToken = state.lastToken
        lastTimeline = state.lastTimeline
    }

    /// Numbers of timelines begin again where the archive knows of them; tokens must be higher than any ever used.
    func restored(to state: ClusterState) { lastTimeline = state.lastTimeline }

    func promoted(_ machine: SimMachine, to timeline: UInt32, token: FencingToken?, _ sim: Simulation) {
        promotions += 1
        guard let token else { return sim.violate("CH10", "\(machine.name) was promoted without a token") }
        if !promotedTokens.insert(token).inserted { sim.violate("CH10", "token \(token) was promoted twice") }
        if !usedTimelines.insert(timeline).inserted { sim.violate("CH10", "timeline \(timeline) was begun twice") }
    }
}

/// SE5: who may not take over never does. Only where nobody changes that while the cluster runs.
package final class PartChecker {
    private var lastToken = FencingToken.never
    package private(set) var takeovers = 0

    func applied(_ state: ClusterState, _ sim: Simulation) {
        guard !sim.plan.tags.isEmpty, !sim.plan.faults.contains(.tag), state.lastToken > lastToken else { return }
        lastToken = state.lastToken
        takeovers += 1
        guard let primary = state.primary, primary.phase == .assigned, state.nodes[primary.node].map(state.isBarred) == true else { return }
        sim.violate("SE5", "\(primary.node) is appointed and tagged nofailover")
    }
}

/// CH12: a proxy never connects a session to a server of an older epoch than it has applied.
package final class ProxyChecker {
    func routed(_ machine: SimMachine, to node: NodeName?, _ sim: Simulation) {
        guard let node, let applied = machine.daemon.look({ $0.state.primary?.node }) ?? nil, applied != node else { return }
        sim.violate("CH12", "the proxy of \(machine.name) routes to \(node), and its primary is \(applied)")
    }

    func connected(_ machine: SimMachine, to server: SimServer, epoch: FencingToken, _ sim: Simulation) {
        if machine.isGhost { sim.violate("B8", "\(machine.name) routes by the state of the lost cluster") }
        guard let applied = machine.daemon.look({ $0.state.primary }) ?? nil, applied.phase == .serving else { return }
        if let token = server.token, token < applied.token {
            sim.violate("CH12", "the proxy of \(machine.name) connected to token \(token), it has applied \(applied.token)")
        }
    }
}
