import ClusterModel
import DataCore
import Glibc
import Host

/// What the agent wants to know beside the usual facts, so that a node that does not follow, or a primary whose commits wait, is
/// not left alone. Looked at seldom, since facts may be read many times a second.
actor ServerLook {
    private static let interval = Duration.milliseconds(250)
    private let input: PostgresSettingsInput
    private let session: SQLSession
    private var lookedAt: ContinuousClock.Instant?
    private var oldestWAL: LSN?
    private var commitsWaiting: Int?
    private var progress: ProgressProbe = ProgressProbe()
    private var notStreamingSince: ContinuousClock.Instant?
    private var replayHold: (checkedAt: ContinuousClock.Instant, isHeld: Bool)?
    private var archiveLedger: ArchiveLedger
    private let executor: QueueExecutor

    nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

    init(input: PostgresSettingsInput, executor: QueueExecutor, session: SQLSession) {
        self.executor = executor
        self.input = input
        self.session = session
        archiveLedger = ArchiveLedger(input: input)
    }

    func complete(_ facts: inout PostgresFacts) async {
        facts.unarchivedWAL = unarchived()
        if facts.unarchivedWAL != nil, Files.exists(input.restoredMark) { facts.awaitsArchiveChoice = true }
        if let stored = archiveLedger.readIfChanged(), stored.systemIdentifier == facts.systemIdentifier { facts.archiveProgress = stored }
        RestoredData(input: input).complete(&facts)
        if input.methodRestoreCommand != nil { facts.restoresWAL = true }
        facts.progress = progress.measure(server: facts.server, dataDirectory: input.dataDirectory)
        if await isReplayHeld(server: facts.server) { facts.server?.isReplayHeld = true }
        guard let server = facts.server else {
            facts.startup = facts.dataDirectory == .present ? ServerProcesses.startup(input.dataDirectory) : nil
            return
        }
        guard !server.isInRecovery, let end = server.flushLSN else { return }
        let now = ContinuousClock.now
        if lookedAt.map({ now - $0 >= ServerLook.interval }) ?? true {
            lookedAt = now
            oldestWAL = oldest(upTo: end)
            commitsWaiting = server.synchronousStandbyNames.isEmpty ? await waiting() : nil
        }
        facts.server?.oldestWAL = oldestWAL
        facts.server?.commitsWaiting = server.synchronousStandbyNames.isEmpty ? commitsWaiting : nil
    }

    /// Without a delay or a blocked timeline, not asked in the first seconds without a stream, so that a failover does not wait for
    /// the answer.
    private func isReplayHeld(server: ServerFacts?) async -> Bool {
        guard let server, server.isInRecovery, server.receiver?.status != "streaming" else {
            (notStreamingSince, replayHold) = (nil, nil)
            return false
        }
        let now: ContinuousClock.Instant = .now
        let since: ContinuousClock.Instant = notStreamingSince ?? now
        notStreamingSince = since
        guard server.applyDelay != nil || server.blockedTimeline != nil || now - since >= .seconds(10) else { return false }
        if let replayHold, now - replayHold.checkedAt < .seconds(1) { return replayHold.isHeld }
        let question: String = """
            SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'startup' AND (wait_event_type IN ('Lock', 'BufferPin')
              OR wait_event IN ('RecoveryApplyDelay', 'RecoveryPause') OR wait_event LIKE 'RecoveryConflict%')
            """
        let isHeld: Bool
        do { isHeld = try await session.run(question, within: .milliseconds(150)).first?.value == "1" } catch {
            isHeld = server.applyDelay != nil || server.isReplayPaused
        }
        replayHold = (now, isHeld)
        return isHeld
    }

    private func unarchived() -> String? {
        do {
            guard let names = try Files.list(input.unarchivedWAL)?.filter(ArchiveBacklog.isWALFile), !names.isEmpty else {
                guard Files.exists(input.restoredMark) else { return nil }
                return "this cluster was restored from a backup and does not archive WAL yet: give it its own WAL archive, "
                    + "or set archive_mode=off with `pgbastion pgconfig set`; a new cluster accepts no writes before that"
            }
            return
                "\(names.count) WAL files are missing in the archive and wait in \(input.unarchivedWAL); `archive_command` is tried again "
                + "every minute; with `archive_library`, archive and remove them yourself"
        } catch {
            return nil
        }
    }

    /// Where the unbroken row of segments begins that ends with the present one. Names of any timeline count: a replica gets
    /// what lies before a fork under the name of the parent.
    private func oldest(upTo end: LSN) -> LSN? {
        do {
            let names = try Files.list(input.walDirectory) ?? []
            guard let bytes = segmentBytes(names) else { return nil }
            let numbers = Set(names.compactMap { WALSegment(name: $0, segmentBytes: bytes)?.number })
            var first = end.rawValue / bytes
            guard numbers.contains(first) else { return nil }
            while first > 0, numbers.contains(first - 1) { first -= 1 }
            return LSN(first * bytes)
        } catch {
            return nil
        }
    }

    /// Every segment has the full size from the beginning.
    private func segmentBytes(_ names: [String]) -> UInt64? {
        let size = names.first { $0.utf8.count == 24 }.flatMap { FileStatus(of: input.walDirectory + "/" + $0)?.size } ?? 0
        return size > 0 ? UInt64(size) : nil
    }

    /// Commits that began to wait for a standby before the names were taken away: the checkpointer tells them, and reads no
    /// settings while it makes a checkpoint at full speed.
    private func waiting() async -> Int? {
        let question = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
        do { return try await session.run(question, within: .milliseconds(150)).first?.value.flatMap { Int($0) } } catch { return nil }
    }
}
