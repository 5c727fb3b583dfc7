import AccessRules
import ClusterModel
import Host
import NIOCore

/// Stands between a primary and its client, who hears of no commit that the synchronous replicas lack (PX18, PX19).
///
/// PostgreSQL answers a commit whose wait was cancelled like any other, after a warning. That warning ends the session. Where it may be
/// hidden, and for the data that a logical consumer is sent, the bytes are held until the replicas have the WAL that the server had flushed
/// when they arrived (decision 0073).
final class CommitGate {
    /// Limit: the server is not read while so much is held.
    private static let heldLimit: Int = 4 << 20
    /// In a session without warnings, a query that took this long may have written and waited.
    private static let slowQuery: Duration = .milliseconds(20)
    /// Limit: how long bytes are held without progress: after a cancel request, for a consumer, and otherwise.
    private static let patience: (cancelled: Duration, stream: Duration, other: Duration) = (.seconds(1), .seconds(30), .seconds(5))
    /// Limit: the same for changes that an SQL function has read. The slot has advanced, so they cannot be read again.
    private static let patienceForReadChanges: Duration = .seconds(900)
    /// Limit: between two questions; a stream would otherwise ask without a pause.
    private static let pause: (stream: Duration, longest: Duration) = (.milliseconds(10), .milliseconds(100))
    /// Limit: between two looks at the deadline, and so between two keepalives for a consumer.
    private static let checkInterval: Duration = .milliseconds(500)

    /// A number of held bytes, and whether a message ends there.
    private typealias Extent = (count: Int, isBoundary: Bool)

    private unowned let session: Session
    private let monitor: CommitMonitor
    private let cancels: CancelLog
    /// nil unless the session is a logical replication connection.
    private var stream: StreamWatch?
    private var isQuietByDefault: Bool = false
    private(set) var isSurveyed: Bool = false

    // Of the requests since the session last had none in flight.
    private var cancelCount: Int = 0
    private var surveys: Int = 0
    private var wasSeenWaiting: Bool = false
    /// Only in a session that may be without warnings.
    private var startedAt: ContinuousClock.Instant?

    private var held: ByteBuffer = ByteBuffer()
    /// The first held bytes may leave when the replicas have this position.
    private var mark: (extent: Extent, position: LSN)?
    /// The client's last bytes were confirmed. So is the rest of their message, which the server had composed by then.
    private var isRestConfirmed: Bool = false
    private var replicated: LSN = .zero
    /// When something was last released, or the replicas last advanced.
    private var progressAt: ContinuousClock.Instant = .now
    /// A question about the held bytes went unanswered, as while a daemon restarts.
    private var wasUnanswered: Bool = false
    private var deadline: LoopTimer?
    private var delay: Duration = .zero

    init(session: Session, startup: StartupMessage) {
        self.session = session
        monitor = session.host.commits
        cancels = session.host.surroundings.cancels
        stream = startup.replication == .logical ? StreamWatch() : nil
        isQuietByDefault = startup.mayHideWarnings
        note(waiting: [])
        noteSlotReaders()
        monitor.scheduleSurvey(isUrgent: true)
    }

    /// nil for a session on a replica.
    var primary: NodeName? { session.phase == .relaying && session.target?.asPrimary == true ? session.target?.backend.node : nil }

    private var isStream: Bool { stream != nil }
    private var isQuiet: Bool { isQuietByDefault || session.relay.level.mayHideWarnings }
    private var readsSlot: Bool { session.relay.slots.readsSlot || session.relay.indirectReads?.readsSlot == true }
    private var wasCancelled: Bool { cancels.mayContain(key: session.cancelKeys.original, since: cancelCount) }

    // MARK: Evidence

    /// Call it after the relay has noted the client's bytes.
    func noteRequest(isFirst: Bool) {
        if isFirst { (cancelCount, surveys, wasSeenWaiting, startedAt) = (cancels.count, 0, false, nil) }
        if startedAt == nil, isQuiet { startedAt = .now }
        monitor.scheduleSurvey()
    }

    /// Asked at each survey. A statement is looked at from its second one on, and less often when it has run for a second.
    func takeSurveyWish(includesLogin: Bool) -> Bool {
        if session.relay.isInFlight { surveys += 1 } else { surveys = 0 }
        let isSlow: Bool = surveys > 1 && (surveys <= 5 || surveys % 5 == 0)
        return (includesLogin && !exchange(&isSurveyed, with: true)) || isSlow
    }

    /// - Parameter processes: Those that the server shows as waiting for the replicas.
    func note(waiting processes: Set<Int>) {
        let process: Int = session.cancelKeys.current.prefix(4).reduce(0) { $0 << 8 | Int($1) }
        if surveys > 1, processes.contains(process) { wasSeenWaiting = true }
        guard let startup = session.startup, monitor.quiet.contains(where: { $0.contains(role: startup.user, database: startup.database) })
        else { return }
        isQuietByDefault = true
        startedAt = startedAt ?? .now
    }

    /// Call it when the servers' rules may have changed.
    func noteSlotReaders() {
        let readers: [SlotReaders] = session.board.policy.slotReaders.filter { readers in
            session.startup.map { readers.concerns(role: $0.user, database: $0.database) } ?? false
        }
        let watch: IndirectReadWatch? = readers.isEmpty ? nil : session.relay.indirectReads ?? IndirectReadWatch()
        watch?.watch(for: readers, isLate: session.relay.hasHadRequest)
        session.relay.indirectReads = watch
    }

    private func isInDoubt(_ findings: CommitWatch.Findings) -> Bool {
        guard findings.mayCommit else { return false }
        if wasSeenWaiting || wasCancelled { return true }
        return startedAt.map { findings.hasWritten || $0.duration(to: .now) >= Self.slowQuery } ?? false
    }

    // MARK: The server's bytes

    /// Passes them on, holds them, or ends the session.
    func pass(_ bytes: UnsafeRawBufferPointer) {
        let wasAtBoundary: Bool = session.relay.isAnswerAtBoundary
        session.relay.noteServerBytes(bytes, statements: session.move?.statements)
        let findings: CommitWatch.Findings = session.relay.takeFindings()
        if let end = findings.warningEnd {
            guard held.readableBytes == 0 else { return giveUp() }
            // In the extended protocol, CommandComplete precedes the commit. A client may believe it before ReadyForQuery.
            let start: Int = min(findings.successStart ?? end, end)
            write(bytes, upTo: start)
            session.relay.withheld = start < 0 ? .insideMessage : .atBoundary
            return giveUp()
        }
        guard held.readableBytes == 0 else { return hold(bytes) }
        // A subscription has no timeout until its stream has begun, so the answers before that pass.
        let data: Int? = readsSlot ? 0 : isStream ? findings.dataStart : nil
        guard let start = isInDoubt(findings) ? min(findings.successStart ?? 0, data ?? .max) : data, primary != nil else {
            return write(bytes, upTo: bytes.count)
        }
        write(bytes, upTo: start)
        session.relay.withheld = start > 0 || (start == 0 && wasAtBoundary) ? .atBoundary : .insideMessage
        hold(UnsafeRawBufferPointer(rebasing: bytes[max(0, start)...]))
        wasUnanswered = false
        noteProgress()
        scheduleQuestion()
    }

    /// - Returns: Whether the end of the server's input is dealt with here, now or when nothing is held any more.
    func takesEndOfInput() -> Bool {
        guard held.readableBytes == 0 else { return true }
        // A wait that is terminated ends without a word if warnings are hidden.
        guard isQuiet || wasSeenWaiting, primary != nil, session.relay.isInFlight, session.relay.mayExplain else { return false }
        session.finish(with: .notReplicated, patiently: true)
        return true
    }

    private func write(_ bytes: UnsafeRawBufferPointer, upTo end: Int) {
        guard end > 0 else { return }
        let part: UnsafeRawBufferPointer = UnsafeRawBufferPointer(rebasing: bytes[..<end])
        session.client.write(part)
        stream?.note(part)
        isRestConfirmed = false
    }

    private func hold(_ bytes: UnsafeRawBufferPointer) {
        held.writeBytes(bytes)
        if held.readableBytes >= Self.heldLimit { session.server?.isThrottled = true }
    }

    private func giveUp() { session.cut(.serverLost, .notReplicated) }

    // MARK: Waiting for the replicas

    private var timeLimit: Duration {
        if isStream { return Self.patience.stream }
        if wasCancelled { return Self.patience.cancelled }
        return readsSlot ? Self.patienceForReadChanges : Self.patience.other + (wasUnanswered ? RouteBoard.restartHoldLimit : .zero)
    }

    private func noteProgress() {
        progressAt = .now
        delay = isStream ? Self.pause.stream : .zero
        if deadline == nil { checkDeadline() }
    }

    /// In short steps, because a cancelled timer stays in the loop's queue until it is due.
    private func checkDeadline() {
        let stall: Duration = progressAt.duration(to: .now)
        let left: Duration = timeLimit - stall
        guard left > .zero else { return giveUp() }
        if isStream, session.board.consumers.endsStream(after: stall, on: session.board) { return session.cut(.fence, .cutOff) }
        deadline = session.host.loop.schedule(after: min(left, Self.checkInterval)) { [session] in
            guard session.phase == .relaying else { return }
            session.gate?.keepConsumerAlive()
            session.gate?.checkDeadline()
        }
    }

    private func keepConsumerAlive() {
        guard !session.client.hasBacklog, let keepalive = stream?.takeKeepalive(now: .now) else { return }
        session.client.write(ByteBuffer(messages: [keepalive]))
    }

    /// The closures keep the session alive, which this object does not.
    private func scheduleQuestion() {
        session.host.loop.schedule(after: delay) { [self, session] in
            guard let primary else { return stopDeadline() }
            let extent: Extent = (held.readableBytes, session.relay.isAnswerAtBoundary)
            monitor.ask(CommitQuestion(server: primary, subject: .positions)) { answer in
                if session.phase == .relaying { self.judge(answer, askedFor: extent) } else { self.stopDeadline() }
            }
        }
        delay = min(Self.pause.longest, delay * 2 + .milliseconds(1))
    }

    private func stopDeadline() { deadline.take()?.cancel() }

    private func judge(_ answer: CommitAnswer?, askedFor extent: Extent) {
        switch answer {
        case .positions(let flushed, let replicated)?:
            // Replicas that lag are waited for as a commit would be. The mark keeps that wait finite.
            if exchange(&self.replicated, with: replicated) < replicated { progressAt = .now }
            if replicated >= flushed {
                release(extent)
            } else if let reached = mark, replicated >= reached.position {
                release(reached.extent)
                if extent.count > reached.extent.count { mark = ((extent.count - reached.extent.count, extent.isBoundary), flushed) }
            } else if mark == nil {
                mark = (extent, flushed)
            }
        case .unsupported?: release(extent)
        case .notServing?:
            // A server does not stop before its consumers have confirmed everything, unless it crashes. In a switchover the target gets
            // all WAL, too.
            guard isStream ? session.server?.hasInputEnded == false : readsSlot, session.board.switchoverStage?.isDrained == true else {
                return giveUp()
            }
            release(extent)
        case .sessions?, nil: wasUnanswered = true
        }
        completeMessage()
        guard held.readableBytes == 0 else { return scheduleQuestion() }
        stopDeadline()
        session.relay.withheld = nil
        if session.server?.hasInputEnded == true, session.leaseAwaitedSince == nil { return session.serverClosedInput() }
        if session.actsWhenIdle, session.relay.isIdle { session.judgeRelay() }
    }

    /// A keepalive cannot be sent inside a message.
    private func completeMessage() {
        while isRestConfirmed, held.readableBytes > 0, let missing = stream?.missingCount, missing > 0 {
            release((min(missing, held.readableBytes), false))
            if stream?.missingCount == 0 { session.relay.withheld = .atBoundary }
        }
    }

    private func release(_ extent: Extent) {
        held.readSlice(length: extent.count)?.withUnsafeReadableBytes { write($0, upTo: $0.count) }
        isRestConfirmed = true
        if held.readableBytes == 0 { held = ByteBuffer() } else { held.discardReadBytes() }
        mark = nil
        session.relay.withheld = extent.isBoundary ? .atBoundary : .insideMessage
        session.server?.isThrottled = session.client.hasBacklog || held.readableBytes >= Self.heldLimit
        noteProgress()
    }
}
