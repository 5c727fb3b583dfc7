import ClusterModel
import Host

/// Runs `pgbackrest info` now and then, and at once after a backup. It has a queue of its own, so a hung repository delays nothing else.
actor DataBackupPoller {
    /// Limit: between two polls, after one that found a backup and after any other.
    private static let interval: Duration = .seconds(300)
    private static let problemInterval: Duration = .seconds(60)

    /// Whose backups are wanted, and from where.
    struct Subject: Sendable, Hashable {
        var archive: PgBackRestArchive
        var systemIdentifier: UInt64
        var major: Int
        /// An answer from before the primary's first backup says nothing about this node.
        var isExpected: Bool = false
    }

    private let input: PostgresSettingsInput
    private let timeout: Duration
    private let executor: QueueExecutor = QueueExecutor(label: "pgbastion.data-backups")
    private var last: (subject: Subject, path: RecoveryPath, marker: FileStamp?, nextPoll: Deadline)?

    nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

    init(input: PostgresSettingsInput, timeout: Duration = .seconds(60)) {
        self.input = input
        self.timeout = timeout
    }

    /// nil while the previous result still holds.
    func pollIfDue(_ subject: Subject, on path: RecoveryPath) async -> DataBackupFacts? {
        // Taken first, so that a backup that ends during the poll causes another one.
        let marker: FileStamp? = Self.marker(input)
        if let last, last.subject == subject, last.path == path, last.marker == marker, !last.nextPoll.isOver { return nil }
        var facts: DataBackupFacts
        do {
            let reader: StanzaReader = try StanzaReader(archive: subject.archive, major: subject.major, input: input, timeout: timeout)
            facts = try BackupStanza(info: try await reader.info(), systemIdentifier: subject.systemIdentifier).facts(on: path)
        } catch {
            facts = DataBackupFacts(error: error.detail ?? error.message)
        }
        facts.error = facts.error.map(StanzaReader.shown)
        last = (subject, path, marker, .after(facts.newest != nil && facts.isComplete ? Self.interval : Self.problemInterval))
        return facts
    }

    /// Changes whenever pgbastion has made a backup on this node.
    static func marker(_ input: PostgresSettingsInput) -> FileStamp? { FileStamp(input.ownDirectory + "/data-backup-finished") }
}
