import ClusterModel

/// What the nodes' reports say about the WAL archive and the backups of the table data. `status`, `doctor` and the metrics show this.
package struct DataProtection: Codable, Sendable {
    package enum BackupState: String, Codable, Sendable, CaseIterable {
        case found
        /// pgBackRest has no backup of this cluster, or WAL is not archived.
        case missing
        /// pgBackRest has not answered, or could not read its repository.
        case unknown
        /// The archive is not pgBackRest's.
        case unmonitored
    }

    /// The managed setting by which an operator declares, for the whole cluster, that another tool backs the table data up.
    private static let setting: String = "cluster.data_backups"
    package static let declaration: String = "\(setting)=external"
    package static let remedies: String =
        "run `pgbastion backup setup`, or, if another tool backs the data up, `pgbastion pgconfig set \(declaration)`"

    package var archiveEnabled: Bool
    /// Each begins with its node; empty while WAL reaches the archive in time.
    package var archiveProblems: [String]
    package var backupState: BackupState
    @Nullable package var backupLabel: String?
    @Nullable package var backupFinishedAt: String?
    @Nullable package var backupAgeSeconds: Double?
    /// The nodes that could not read a repository, each with pgBackRest's error.
    package var repositoryErrors: [String]
    /// The numbers of the repositories without a backup, if another has one; absent otherwise.
    package var emptyRepositories: [Int64]?
    /// Why the table data has no restorable backup; absent if it has one, if that is unknown, and if none is expected.
    package var problem: String?
    /// Why none is expected; absent otherwise.
    package var exemption: String?

    /// nil when no node has reported on its archive.
    package init?(_ view: ClusterView) {
        let reports: [(node: NodeName, facts: ArchiveFacts)] = view.nodes.compactMap { node in node.archive.map { (node.name, $0) } }
        guard !reports.isEmpty else { return nil }
        let answers: [DataBackupFacts] = reports.compactMap(\.facts.dataBackup)
        let newest: DataBackupFacts.Backup? = answers.compactMap(\.newest).max { $0.finishedAt < $1.finishedAt }
        archiveEnabled = view.primaryNode?.archive?.isEnabled ?? reports.contains { $0.facts.isEnabled }
        archiveProblems = reports.compactMap { report in report.facts.problem.map { "\(report.node): \(VisibleText.line($0))" } }
        repositoryErrors = reports.compactMap { report in
            report.facts.dataBackup?.error.map { "\(report.node): could not list the data backups: \(VisibleText.line($0))" }
        }
        let empty: [Int64] = Set(answers.flatMap { $0.emptyRepositories ?? [] }).sorted()
        emptyRepositories = empty.isEmpty ? nil : empty
        if newest != nil {
            backupState = .found
        } else if reports.contains(where: \.facts.usesPgBackRest) {
            // A repository that one node cannot read may be the one with the backups.
            backupState = answers.isEmpty || answers.contains { $0.error != nil } ? .unknown : .missing
        } else {
            backupState = archiveEnabled ? .unmonitored : .missing
        }
        backupLabel = newest.map { VisibleText.line($0.label) }
        backupFinishedAt = newest.map { WallTime.text(milliseconds: $0.finishedAt * 1_000) }
        backupAgeSeconds = newest.flatMap { backup in WallTime.seconds(of: view.capturedAt).map { max(0, $0 - Double(backup.finishedAt)) } }
        if view.standby != nil {
            exemption = "a standby cluster relies on the data backups of its upstream"
        } else if view.postgresParameters?.values[Self.setting]?.lowercased() == "external" {
            exemption = "another tool backs the table data up (\(Self.declaration))"
        } else {
            problem = obstacle.map { "the table data has no restorable backup: \($0)" }
        }
    }

    /// The WAL is archived with pgBackRest, which can be asked for backups.
    package var usesPgBackRest: Bool { archiveEnabled && backupState != .unmonitored }
    package var problemWithRemedies: String? { problem.map { "\($0); \(Self.remedies)" } }

    var emptyRepositoryProblems: [String] { (emptyRepositories ?? []).map { "repo\($0) has no backup of this cluster" } }

    private var obstacle: String? {
        guard archiveEnabled else { return "WAL is not archived" }
        switch backupState {
        case .found, .unknown: return nil
        case .missing: return "pgBackRest has none of this cluster"
        case .unmonitored: return "none is known, because archive_command is not a plain call of pgBackRest"
        }
    }

    var backupSummary: String {
        switch backupState {
        case .found:
            let age: String = backupAgeSeconds.map { " \(DecimalText.age($0)) ago" } ?? ""
            return "last data backup\(age) (\(backupLabel ?? "-"))" + (archiveEnabled ? "" : ", but WAL is not archived")
        case .missing: return archiveEnabled ? "no data backup: pgBackRest has none of this cluster" : "WAL is not archived"
        case .unknown: return "last data backup unknown: pgBackRest has not listed its backups"
        case .unmonitored: return "data backups are not monitored: archive_command is not a plain call of pgBackRest"
        }
    }

    /// What pgBackRest reports is shown whatever has been declared.
    var statusLines: [String] {
        if let problemWithRemedies { return repositoryErrors + ["PROBLEM: " + problemWithRemedies] }
        return repositoryErrors + emptyRepositoryProblems + [usesPgBackRest ? backupSummary : exemption ?? backupSummary]
    }
}
