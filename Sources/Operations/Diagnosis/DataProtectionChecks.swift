import ClusterModel

/// What `doctor` makes of the nodes' reports on the WAL archive and the data backups.
enum DataProtectionChecks {
    private static let unreported: DiagnosisVerdict = .skipped("no node has reported on its archive")

    /// The node's own server is asked too: its answer is newer than a report.
    static let archiver: DiagnosisCheck = DiagnosisCheck(
        "postgres", "archive", .warning, topics: [.postgres], asks: "the primary's WAL reaches the archive",
        hint: "see PostgreSQL's log on the primary for the error of `archive_command`; WAL is kept until it succeeds, and fills the disk"
    ) { (subject: DiagnosisSubject) -> DiagnosisVerdict in
        let problems: [String] = subject.view.flatMap { DataProtection($0) }?.archiveProblems ?? []
        guard problems.isEmpty else { return .fail(problems.joined(separator: "; ")) }
        guard subject.diagnosis?.kind != .witness else { return .skipped("this node is a witness") }
        let settings: [String: String] = subject.diagnosis?.postgres?.settings ?? [:]
        guard let mode = settings["archive_mode"] else { return .skipped("the server could not be queried") }
        guard mode != "off" else { return .skipped("archive_mode is off") }
        return settings[PostgresDiagnosis.unarchived].map { .fail("\($0) could not be archived") } ?? .ok("archive_mode = \(mode)")
    }

    static let backups: [DiagnosisCheck] = [
        .cluster(
            "backup", "data_archived", .error, asks: "the table data has a restorable backup, or another tool is declared to back it up",
            hint: DataProtection.remedies
        ) { (view: ClusterView) -> DiagnosisVerdict in
            guard let protection = DataProtection(view) else { return unreported }
            if let problem = protection.problem { return .fail(problem) }
            if let exemption = protection.exemption { return .ok(exemption) }
            return protection.backupState == .found
                ? .ok("WAL is archived, and pgBackRest has a backup") : .skipped(protection.backupSummary)
        },
        DiagnosisCheck(
            "backup", "data_fresh", .warning, topics: [.machine], asks: "each repository has a backup within backup.data_max_age",
            hint: "run `pgbastion backup --data`", freshness),
        .cluster(
            "backup", "data_readable", .warning, asks: "every data node can read pgBackRest's repositories",
            hint: "correct pgBackRest's configuration on that node, or its access to the repository; the node tries again every minute"
        ) { (view: ClusterView) -> DiagnosisVerdict in
            guard let protection = DataProtection(view) else { return unreported }
            let blind = view.nodes.filter { protection.backupState == .found && $0.archive?.dataBackup == DataBackupFacts() }
            let errors: [String] =
                protection.repositoryErrors + blind.map { "\($0.name): pgBackRest finds none of the backups that another node lists" }
            guard errors.isEmpty else { return .fail(errors[0], detail: errors.joined(separator: "\n")) }
            let readers: [String] = view.nodes.filter { $0.archive?.dataBackup != nil }.map(\.name.rawValue)
            return readers.isEmpty ? .skipped("no node has asked pgBackRest") : .ok("read by " + readers.joined(separator: ", "))
        },
    ]

    private static func freshness(of subject: DiagnosisSubject) -> DiagnosisVerdict {
        if let problem = subject.view.flatMap({ BackupStanding($0).dataProblem }) { return .fail(problem) }
        guard let protection = subject.view.flatMap({ DataProtection($0) }) else { return unreported }
        let summary: String = protection.backupSummary
        if protection.backupState == .missing, protection.archiveEnabled { return .fail(summary) }
        if let empty = protection.emptyRepositoryProblems.first { return .fail(empty) }
        guard let age = protection.backupAgeSeconds else { return .skipped(summary) }
        guard let limit = subject.diagnosis?.backup.dataMaxAgeSeconds else { return .skipped("the node has no backup.data_max_age") }
        return age <= limit ? .ok(summary) : .fail(summary)
    }
}
