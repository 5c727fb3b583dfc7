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
    private var last: (subject: Subject, marker: FileStamp?, nextPoll: Deadline)?

    nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

    init(input: PostgresSettingsInput, timeout: Duration = .seconds(60)) {
        self.input = input
        self.timeout = timeout
    }

    /// nil while the previous result still holds.
    func pollIfDue(_ subject: Subject) async -> DataBackupFacts? {
        // Taken first, so that a backup that ends during the poll causes another one.
        let marker: FileStamp? = FileStamp(input.ownDirectory + "/data-backup-finished")
        if let last, last.subject == subject, last.marker == marker, !last.nextPoll.isOver { return nil }
        var facts: DataBackupFacts
        do {
            facts = try PgBackRestInfo.facts(json: try await info(subject), systemIdentifier: subject.systemIdentifier)
        } catch {
            facts = DataBackupFacts(error: error.detail ?? error.message)
        }
        // pgBackRest quotes lines of its configuration, and HTTP headers after the first line.
        facts.error = facts.error.map { String(Redactor().redact(text: $0).prefix { !$0.isNewline }.prefix(300)) }
        last = (subject, marker, .after(facts.newest != nil && facts.error == nil ? Self.interval : Self.problemInterval))
        return facts
    }

    private func info(_ subject: Subject) async throws(BastionError) -> String {
        let environment: [String: String] = try ServerEnvironment.forCopy(input, major: subject.major, owner: input.ownDirectory)
        let arguments: [String] = ["--stanza=" + subject.archive.stanza, "--output=json", "--log-level-console=off", "info"]
        let deadline = Deadline.after(timeout)
        // `env` searches the path, as the shell of `archive_command` does.
        let result: ProgramResult = try await ProgramRunner(binDirectory: "/usr/bin", environment: environment)
            .run("env", subject.archive.invocation + arguments, within: timeout)
        if result.succeeded { return result.text }
        guard !deadline.isOver else { throw BastionError(.timeout, "pgbackrest did not answer within \(TypedQuantity.text(timeout))") }
        throw result.error("pgbackrest failed")
    }
}
