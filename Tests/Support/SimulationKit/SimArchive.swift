import ClusterModel
import DataCore
import FailoverCore

/// The WAL archive, at the level of timelines: PostgreSQL's archiver, the adapter's `TimelineSurvey`, outages, and a test restore
/// that archives a timeline of its own. It has its own random numbers, and touches the cluster only through `archivedTimeline`.
final class SimArchive {
    /// What the adapter and the archiver of one machine know.
    private struct Keeper {
        var verified: TimelineID?
        var isHeld = false
        var hasReadyHistory = false
    }

    private unowned let sim: Simulation
    private var random: SimRandom
    private var files: [TimelineID: TimelineSearch.Finding] = [:]
    /// The highest timeline of the cluster with WAL in the archive.
    private var newestWAL = TimelineID(1)
    private var foreign: (timeline: TimelineID, since: Int64)?
    private var lastAssigned = TimelineID(0)
    private var keepers: [Int: Keeper] = [:]
    private var downUntil: Int64 = 0

    /// Nodes report a foreign timeline within this time.
    private static let reportTime = seconds(5)

    init(_ sim: Simulation) {
        self.sim = sim
        random = SimRandom(seed: sim.plan.seed &* 0x2545_F491 &+ 97)
        round()
    }

    var archivedTimeline: TimelineID? { foreign?.timeline }

    func promoted(_ machine: SimMachine, to timeline: TimelineID) {
        var keeper = keepers[machine.index] ?? Keeper()
        keeper.isHeld = keeper.isHeld || TimelineSurvey.holdsArchiver(promotingTo: timeline, verified: keeper.verified)
        keeper.hasReadyHistory = true
        keepers[machine.index] = keeper
    }

    func applied(_ state: ClusterState) {
        guard let timeline = state.primary?.timeline, timeline > lastAssigned else { return }
        lastAssigned = timeline
        guard let foreign else { return }
        if timeline == foreign.timeline.next { sim.mark("foreign timeline skipped") }
        guard timeline == foreign.timeline, sim.now - foreign.since > Self.reportTime
        else { return }
        sim.violate("D59", "timeline \(timeline) is assigned, although the archive has it")
    }

    private func round() {
        sim.after(random.time(50...600)) { [self] in
            guard sim.archive === self else { return }
            if random.chance(0.02) { downUntil = sim.now + random.time(1000...15_000) }
            if sim.now >= downUntil { for machine in sim.machines { step(machine) } }
            restoreTestCopy()
            round()
        }
    }

    private func step(_ machine: SimMachine) {
        guard let server = machine.postgres.server, server.acceptsSessions, !server.isRogue else { return }
        var keeper = keepers[machine.index] ?? Keeper()
        defer { keepers[machine.index] = keeper }
        let own = TimelineID(machine.postgres.files.timeline)
        let history = machine.postgres.files.history
        let isPrimary = server.phase == .primary
        if !machine.daemon.process.isAlive { keeper.verified = nil }
        if server.isStreaming { (keeper.isHeld, keeper.hasReadyHistory) = (false, false) }
        if isPrimary, keeper.hasReadyHistory {
            keeper.hasReadyHistory = false
            return store(.history, as: own)
        }
        if isPrimary, !keeper.isHeld {
            newestWAL = max(newestWAL, own)
            check()
        }
        guard machine.daemon.process.isAlive, random.chance(0.7) else { return }
        var survey = TimelineSurvey(timeline: own, history: history, verified: keeper.verified)
        while let lookup = survey.nextLookup {
            // The only base backup is on timeline 1, and nothing expires.
            if case .history(let number) = lookup {
                survey.record(finding: files[number] ?? .nothing)
            } else {
                survey.record(finding: .history)
            }
        }
        guard let gap = survey.gaps().first else {
            keeper.verified = own
            if isPrimary { keeper.isHeld = false }
            return
        }
        guard isPrimary else { return }
        sim.mark("archive gap filled")
        store(gap == own || history.contains { $0.timeline == gap } ? .history : .placeholder, as: gap)
    }

    /// A promoted test copy takes the first number that the archive does not have.
    private func restoreTestCopy() {
        guard sim.plan.hasForeignTimeline, foreign == nil, sim.primary != nil, let state = sim.leaderState, state.operation == nil,
            latest == state.lastTimeline
        else { return }
        foreign = (latest.next, sim.now)
        store(.history, as: latest.next)
    }

    private func store(_ file: TimelineSearch.Finding, as timeline: TimelineID) {
        sim.tell("the archive gets a \(file) for timeline \(timeline)")
        files[timeline] = file
        check()
    }

    /// What `recovery_target_timeline = latest` finds.
    private var latest: TimelineID {
        var timeline = TimelineID(1)
        while files[timeline.next] != nil { timeline = timeline.next }
        return timeline
    }

    private func check() {
        if files[latest] == .placeholder { sim.violate("D59", "a stock restore follows the placeholder of timeline \(latest)") }
        if latest < newestWAL {
            sim.violate("D59", "a stock restore ends on timeline \(latest), but timeline \(newestWAL) has archived WAL")
        }
    }
}
