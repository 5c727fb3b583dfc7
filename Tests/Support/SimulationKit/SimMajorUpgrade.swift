import ClusterModel
import FailoverCore
import NodeCore

/// AG27: a healthy cluster gets a new major version, with faults aimed at the phases and an operator who may roll back. It must end
/// whole in one version, and lose only what a rollback with `--discard-writes` gave up.
final class SimMajorUpgrade {
    private static let faults: [SimPlan.Fault] = [
        .crash, .crash, .killDaemon, .killDaemon, .killGuard, .killServer, .isolateLeader, .isolatePrimary, .partition, .transfer, .suspend,
    ]
    /// Limit: covers the silence after which an upgrade is rolled back, and a promotion that is given up.
    private static let limit = seconds(240)

    private unowned let sim: Simulation
    private var random: SimRandom
    private let from: Int
    /// It fails on every node.
    private(set) var failingStep: UpgradeStep?
    /// The primary's data when it stopped, and what `pg_upgrade` made of it.
    private(set) var lastOldRecords: [SimRecord] = []
    private(set) var newFiles: SimFiles?
    private var discardsWrites = false
    private var isDisturbed = false

    init(_ sim: Simulation) {
        self.sim = sim
        random = SimRandom(seed: sim.plan.seed ^ 0xA627)
        from = SimFiles().major
        if random.chance(0.12) { failingStep = random.pick([.prepare, .convert, .analyze]) }
    }

    /// The new version has the same rows, and begins with timeline 1 under a system identifier of its own.
    func converts(_ old: SimFiles) {
        lastOldRecords = old.records
        var files = SimFiles()
        (files.isPresent, files.major, files.systemIdentifier) = (true, from + 1, random.number())
        files.records = old.records.map { SimRecord(id: $0.id, timeline: 1, end: $0.end, row: $0.row) }
        files.records.append(SimRecord(id: sim.nextRecordID(), timeline: 1, end: old.end + 0x0100_0000, row: nil))
        files.flushed = files.records.count
        newFiles = files
    }

    /// Whether the operator has given up what this server acknowledges.
    func isDiscarded(_ files: SimFiles) -> Bool { discardsWrites && files.major != from }

    func run() {
        let start = PostgresUpgradeRequest.start(
            to: from + 1, mode: .link, retained: nil, retainsNone: random.chance(0.2), maxPauseMilliseconds: 90_000)
        sim.run(for: seconds(3))
        sim.operators?.ask(.upgradePostgres(start))
        guard sim.run(atMost: seconds(3), until: { phase != nil }) else { return }
        disturb()
        sim.faults?.heal()
        guard wait(for: "the upgrade does not end", until: { [.upgraded, .rolledBack].contains(phase) }) else { return }
        sim.mark(phase == .upgraded ? "major upgrade done" : "major upgrade rolled back")
        if sim.marks.contains("daemon killed late") { isDisturbed = true }
        let mayFail =
            isDisturbed || failingStep != nil || sim.plan.actionFailureRate + sim.plan.startFailureRate + sim.plan.hookRefusalRate > 0
        if phase == .rolledBack, !mayFail {
            return sim.violate(
                "AG27", "an undisturbed upgrade failed: \(sim.checks.newestState.postgresUpgrade?.history.last?.detail ?? "")")
        }
        if phase == .upgraded { finish() }
        guard wait(for: "the cluster is not whole after the upgrade", until: { sim.complaint == nil }), let primary = sim.primary else {
            return
        }
        sim.judgeCommits(on: primary)
        let wanted = sim.checks.newestState.postgresUpgrade?.targetVersion
        for machine in sim.machines where machine.kind == .data && machine.postgres.files.major != wanted {
            sim.violate("AG27", "\(machine.name) ends with version \(machine.postgres.files.major)")
        }
        _ = wait(for: "files of the upgrade are left") { sim.machines.allSatisfy { $0.postgres.upgrade.journal == nil } }
    }

    private var phase: PostgresUpgrade.Phase? { sim.checks.newestState.postgresUpgrade?.phase }

    private func disturb() {
        let phases: [PostgresUpgrade.Phase] = [.prepare, .hold, .stop, .convert, .replicas, .promote, .analyze, .upgraded, .undo]
        let rate = random.pick([0, 0.15, 0.15, 0.3] as [Double]) ?? 0
        for awaited in phases {
            let hasEnded = { [.rolledBack, .upgraded].contains(self.phase) }
            let hasPassed = { self.sim.checks.newestState.postgresUpgrade?.history.contains { $0.phase == awaited } == true }
            guard sim.run(atMost: seconds(40), until: { hasPassed() || hasEnded() || phase == .undo }), hasPassed() else { continue }
            if awaited == .hold, random.chance(0.2), let replica = random.pick(sim.machines.filter(\.postgres.isStreaming)) {
                replica.postgres.streamStalledUntil = sim.now + random.time(1000...20_000)
                isDisturbed = true
            }
            // After the promotion this is refused.
            if random.chance(awaited == .upgraded ? 0.5 : 0.04) {
                isDisturbed = true
                sim.run(for: awaited == .upgraded ? seconds(1) : 0)
                sim.operators?.ask(.upgradePostgres(.rollBack(discardsWrites: false)))
            }
            guard random.chance(rate), let fault = random.pick(Self.faults), let machine = random.pick(sim.machines) else { continue }
            sim.run(for: random.time(0...200))
            sim.faults?.inject(fault, machine)
            isDisturbed = true
            sim.mark("fault in a major upgrade")
        }
        sim.run(for: seconds(1))
    }

    private func finish() {
        discardsWrites = sim.checks.newestState.postgresUpgrade?.retained != nil && random.chance(0.4)
        if discardsWrites {
            sim.checks.commits.accepted(oldFiles)
            sim.mark("major upgrade rolled back with its writes")
        }
        var askedAt: Int64 = 0
        _ = wait(for: "the upgrade cannot be closed") {
            if phase == .upgraded, sim.now - askedAt > seconds(2) {
                askedAt = sim.now
                sim.operators?.ask(.upgradePostgres(discardsWrites ? .rollBack(discardsWrites: true) : .finalize))
            }
            return [.finalized, .rolledBack].contains(phase)
        }
    }

    private var oldFiles: SimFiles {
        var files = SimFiles()
        files.records = lastOldRecords
        return files
    }

    private func wait(for failure: String, until condition: () -> Bool) -> Bool {
        if sim.run(atMost: Self.limit + 2 * milliseconds(sim.plan.recoveryTime?.upperBound ?? 0), until: condition) { return true }
        sim.violate("AG27", "\(failure): phase \(phase?.rawValue ?? "none"), \(sim.complaint ?? "no complaint")")
        return false
    }
}
