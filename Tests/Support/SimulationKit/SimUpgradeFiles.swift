import ClusterModel

/// One machine's steps of a major upgrade, and what they leave on its disk. The adapter's own check of the shutdown checkpoint is left
/// out, so that the core alone has to prevent a replica from linking other data than the primary's.
final class SimUpgradeFiles {
    private unowned let postgres: SimPostgres
    private var sim: Simulation { postgres.sim }
    private(set) var journal: UpgradeProgress?
    /// The old data directory while it is aside.
    private var old: SimFiles?
    /// The running `pg_upgrade` found what an interrupted one had left.
    private var wasInterrupted = false

    init(_ postgres: SimPostgres) { self.postgres = postgres }

    func begin(_ step: UpgradeStep, of upgrade: PostgresUpgrade) {
        guard step == .convert, postgres.server == nil, journal?.id == upgrade.id else { return }
        wasInterrupted = journal?.stage == .retiring
        guard journal?.stage == .prepared else { return }
        sim.majorUpgrade?.converts(postgres.files)
        // The servers of `pg_upgrade` write checkpoints that no replica has.
        postgres.append(row: nil)
        postgres.files.flushed = postgres.files.records.count
        putAside()
    }

    /// - Returns: Why it failed.
    func finish(_ step: UpgradeStep, of upgrade: PostgresUpgrade) -> String? {
        if step.needsStoppedServer, postgres.server != nil { return "the server runs" }
        if step == sim.majorUpgrade?.failingStep { return "the step fails" }
        switch step {
        case .prepare:
            guard postgres.server?.acceptsSessions == true else { return "the server does not answer" }
            journal = UpgradeProgress(id: upgrade.id, stage: .prepared)
        case .convert:
            guard journal?.stage == .retiring, !wasInterrupted else {
                return journal?.stage == .installed ? nil : "pg_upgrade was interrupted"
            }
            install()
        case .link(let source): return link(source: source, upgrade: upgrade)
        case .restore: restore()
        case .quarantine:
            guard postgres.files.major != upgrade.targetVersion else { return nil }
            (journal, old, postgres.files.isPresent) = (nil, nil, false)
        case .deleteUnused:
            guard journal?.stage != .retiring else { return "no data directory is in place" }
            (journal, old) = (nil, nil)
        case .interrupt, .analyze: break
        }
        return nil
    }

    private func link(source: PostgresEndpoint, upgrade: PostgresUpgrade) -> String? {
        guard journal?.id == upgrade.id else { return "this node was not prepared" }
        guard journal?.stage == .prepared else { return nil }
        guard postgres.source(source)?.files.major == upgrade.to else { return "the source does not answer" }
        if postgres.files.records != sim.majorUpgrade?.lastOldRecords {
            sim.violate("AG27", "\(postgres.machine.name) links its files to the catalog of other data")
        }
        putAside()
        install()
        return nil
    }

    private func putAside() {
        (old, postgres.files.isPresent) = (postgres.files, false)
        journal?.stage = .retiring
    }

    private func install() {
        guard var files = sim.majorUpgrade?.newFiles else { return }
        (files.dataID, files.generation) = (DataID(rawValue: sim.random.wide()), sim.nextRecordID())
        postgres.files = files
        journal?.stage = .installed
    }

    private func restore() {
        guard let files = old.take() else { return }
        if postgres.files.isPresent, postgres.files.timeline > 1 {
            sim.violate("AG27", "\(postgres.machine.name) puts the old files back, which share their data with a promoted server")
        }
        postgres.files = files
        journal?.stage = .prepared
    }
}
