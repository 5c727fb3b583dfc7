import ClusterModel

/// What the catalogue says about the backups of the cluster's state, as of the view.
package struct BackupStanding: Sendable {
    /// Of archives made by the restore commands themselves; they say nothing about the regular backups.
    private static let reserved: Set<String> = ["pre-restore", "pre-recover"]

    /// The series of failed data backups. One that succeeds needs no record: the repository lists it, whoever took it.
    package static let dataSeries: String = "table-data"
    /// Limit: half of the catalogue.
    private static let recordsBeforeRenewal: Int = 25

    /// The last failed data backup, unless a later one is known.
    private let dataFailure: BackupRecord?
    /// `dataFailure`, if it must be recorded again so that state backups do not push it out of the catalogue.
    package let fadingDataFailure: BackupRecord?
    /// The last successful backup; nil when the catalogue knows none.
    package let last: BackupRecord?
    package let lastDrill: BackupRecord?
    /// The last run of each series, by series.
    package let attempts: [(series: String, record: BackupRecord)]
    /// The last success of each series, by series.
    package let successes: [(series: String, record: BackupRecord)]
    package let drills: [(series: String, record: BackupRecord)]
    private let now: Double?

    package init(_ view: ClusterView) {
        let failure: BackupRecord? = Self.dataFailure(in: view)
        dataFailure = failure
        fadingDataFailure = view.backups.suffix(Self.recordsBeforeRenewal).contains { $0 == failure } ? nil : failure
        let backups = view.backups.filter { $0.kind == .backup && !Self.isDataFailure($0) }
        let drilled = view.backups.filter { $0.kind == .drill && $0.isSuccess }
        last = backups.last { $0.isSuccess && !Self.reserved.contains($0.series) }
        lastDrill = drilled.last
        attempts = Self.newest(backups + [failure].compactMap(\.self))
        successes = Self.newest(backups.filter(\.isSuccess))
        drills = Self.newest(drilled)
        now = WallTime.seconds(of: view.capturedAt)
    }

    static func isDataFailure(_ record: BackupRecord) -> Bool { record.series == dataSeries && !record.isSuccess }

    private static func dataFailure(in view: ClusterView) -> BackupRecord? {
        // Nothing is claimed before pgBackRest has answered, or without pgBackRest.
        let answers: [DataBackupFacts] = view.nodes.compactMap { $0.archive?.dataBackup }
        guard !answers.isEmpty, let failure = view.backups.filter(isDataFailure).max(by: { $0.at < $1.at }) else { return nil }
        return answers.contains { $0.newest?.finishedAt ?? 0 > failure.at / 1_000 } ? nil : failure
    }

    /// Begins with its node, like the problems of the archive.
    var dataProblem: String? {
        dataFailure.map {
            "\($0.node): the data backup failed at \(Self.time($0)) with status \($0.exitStatus), and no later one is known; "
                + "run `pgbastion backup --data`"
        }
    }

    private static func newest(_ records: [BackupRecord]) -> [(series: String, record: BackupRecord)] {
        var found: [String: BackupRecord] = [:]
        for record in records { found[record.series] = record }
        return found.sorted { $0.key < $1.key }.map { (series: $0.key, record: $0.value) }
    }

    /// Seconds since the end of that run; nil when the view has no time.
    package func age(_ record: BackupRecord?) -> Double? {
        guard let record, let now else { return nil }
        return max(0, now - Double(record.at) / 1_000)
    }

    package static func time(_ record: BackupRecord) -> String {
        WallTime(milliseconds: record.at).description
    }
}

extension StateDocument.Backup {
    init(_ view: ClusterView) {
        let standing: BackupStanding = BackupStanding(view)
        self.init(
            lastID: standing.last?.id, lastSuccessAt: standing.last.map(BackupStanding.time), ageSeconds: standing.age(standing.last),
            countGood: standing.last?.goodCount ?? 0, lastDrillAt: standing.lastDrill.map(BackupStanding.time),
            drillAgeSeconds: standing.age(standing.lastDrill))
        guard let protection = DataProtection(view) else { return }
        dataTool = protection.usesPgBackRest ? "pgbackrest" : nil
        dataAgeSeconds = protection.backupAgeSeconds
        // A repository that the primary cannot read may lack anything.
        let unread: String? = view.primaryNode?.archive?.dataBackup?.error == nil ? nil : "the primary could not read a repository"
        dataProblem = protection.problem ?? standing.dataProblem ?? protection.emptyRepositoryProblems.first ?? unread
        archiveProblem = protection.archiveEnabled ? protection.archiveProblems.first ?? unread : "WAL is not archived"
        recoverable = view.primaryNode?.archive?.recoverable
    }
}
