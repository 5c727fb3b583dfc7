import ClusterModel
import Host

/// Looks in pgBackRest's repositories for the segments that the primary has archived, because `archive_command` can succeed without
/// storing them. It has a queue of its own, so a hung repository delays nothing else.
actor ArchiveAuditor {
    /// Limit: between two audits of an idle primary; while it archives, or something is wrong; and to confirm a loss.
    private static let idleInterval: Duration = .seconds(300)
    private static let activeInterval: Duration = .seconds(60)
    private static let confirmationInterval: Duration = .seconds(10)
    /// Limit: for one call of pgBackRest.
    private static let timeout: Duration = .seconds(60)
    /// Limit: directories that no longer grow are read again after this multiple of the time that it took, and at least daily.
    private static let rereadFactor: Int = 1_000
    private static let settlingSeconds: Int64 = 3_600
    /// Limit: every report carries them.
    private static let maximumPeriods: Int = 16

    /// Whose WAL is wanted, and from where.
    struct Subject: Sendable, Hashable {
        var archive: PgBackRestArchive
        var systemIdentifier: UInt64
        var major: Int
        var timeline: TimelineID
        /// What was missed while `ArchiveProgress` reported a gap says nothing once that gap has ended.
        var hasKnownGap: Bool
    }

    struct Finding: Sendable, Equatable {
        /// By repository: the first segment that two audits in a row have missed.
        var lostSegments: [Int64: String] = [:]
        /// nil if the repositories could not be listed.
        var periods: [RecoverablePeriod]?
        var error: String?

        var problem: String? {
            lostSegments.min { $0.key < $1.key }.map {
                "repo\($0.key) lacks WAL segment \($0.value), although archive_command succeeded, "
                    + "so its backups do not lead to the present; "
                    + "check archive-push-queue-max and where the command writes, then run `pgbastion backup --data`"
            }
        }
    }

    private struct Audit: Sendable {
        var subject: Subject
        var archivedEnd: UInt64
        var marker: FileStamp?
        var endedAt: ContinuousClock.Instant
        /// One audit proves nothing: a backup may have expired this WAL while it was listed.
        var missed: [Int64: String]
        var finding: Finding
    }

    private let input: PostgresSettingsInput
    private let executor: QueueExecutor = QueueExecutor(label: "pgbastion.archive-audit")
    private var known: (subject: Subject, memory: StanzaReader.Memory, expiry: Deadline)?
    private var last: Audit?

    nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

    init(input: PostgresSettingsInput) { self.input = input }

    /// nil while the previous result still holds.
    func auditIfDue(_ subject: Subject, primary: RecoveryMap.Primary) async -> Finding? {
        // Taken first, so that a backup that ends during the audit causes another one.
        let marker: FileStamp? = DataBackupPoller.marker(input)
        let previous: Audit? = last?.subject == subject ? last : nil
        if let previous, previous.marker == marker, previous.endedAt + interval(after: previous, primary: primary) > .now { return nil }
        // A loss stays reported while its repository cannot be read.
        var finding = Finding(lostSegments: previous?.finding.lostSegments ?? [:])
        var missed: [Int64: String] = finding.lostSegments
        do throws(BastionError) {
            // A backup expires old WAL.
            let contents: StanzaContents = try await read(subject, primary: primary, rereads: previous != nil && previous?.marker != marker)
            let unread: [Int64] = contents.inventory.repositories.filter { $0.error != nil }.map(\.number)
            missed = missed.filter { unread.contains($0.key) }.merging(contents.current?.lostSegments ?? [:]) { $1 }
            finding.lostSegments = missed.filter { previous?.missed[$0.key] == $0.value || finding.lostSegments[$0.key] != nil }
            finding.periods = Array((contents.current?.periods ?? []).sorted { $0.until > $1.until }.prefix(Self.maximumPeriods))
        } catch {
            finding.error = StanzaReader.shown(error: error.detail ?? error.message)
        }
        last = Audit(subject: subject, archivedEnd: primary.archivedEnd, marker: marker, endedAt: .now, missed: missed, finding: finding)
        return finding
    }

    /// - Parameter rereads: Also the directories that no longer grow.
    func read(_ subject: Subject, primary: RecoveryMap.Primary?, rereads: Bool) async throws(BastionError) -> StanzaContents {
        var reader: StanzaReader = try StanzaReader(archive: subject.archive, major: subject.major, input: input, timeout: Self.timeout)
        var expiry: Deadline?
        if let known, known.subject == subject, !known.expiry.isOver, !rereads { (reader.memory, expiry) = (known.memory, known.expiry) }
        let start: ContinuousClock.Instant = .now
        let contents: StanzaContents = try await StanzaContents(
            reading: &reader, systemIdentifier: subject.systemIdentifier, primary: primary)
        let lost: [String] = contents.current.map { Array($0.lostSegments.values) } ?? []
        reader.memory.forget(changedAfter: WallTime.now.seconds - Self.settlingSeconds, segments: lost)
        known = (subject, reader.memory, expiry ?? .after(min((ContinuousClock.now - start) * Self.rereadFactor, .seconds(86_400))))
        return contents
    }

    private func interval(after audit: Audit, primary: RecoveryMap.Primary) -> Duration {
        guard audit.missed == audit.finding.lostSegments else { return Self.confirmationInterval }
        let isSound: Bool = audit.missed.isEmpty && audit.finding.periods?.isEmpty == false
        return isSound && audit.archivedEnd == primary.archivedEnd ? Self.idleInterval : Self.activeInterval
    }
}
