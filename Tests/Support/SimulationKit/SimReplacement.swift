import ClusterModel
import DataCore

/// One clone or rewind, driven by the shipped `Replacement`. A step that copies data takes time, and faults fall into it.
final class SimReplacement {
    private unowned let postgres: SimPostgres
    private var sim: Simulation { postgres.sim }
    private let endpoint: PostgresEndpoint
    private let isRewind: Bool
    private let keepOldSeconds: UInt64?
    private var replacement = Replacement()
    private var reseedPlan: ReseedPlan?
    private var rewindPlan: RewindPlan?
    /// The source's files, as they were when the copy ended.
    private var copy: SimFiles?
    private var former: (marker: UnfinishedJob?, dataID: DataID?)
    /// The current step has begun, and ends with the next call of `proceed`.
    private var isUnderWay = false
    private var failure: BastionError?

    init(_ postgres: SimPostgres, source: PostgresEndpoint, isRewind: Bool, keepOldSeconds: UInt64? = nil) {
        self.postgres = postgres
        self.isRewind = isRewind
        self.keepOldSeconds = keepOldSeconds
        endpoint = source
    }

    /// Runs the steps up to the next one that takes time.
    func proceed() {
        let before = postgres.files
        while let step = replacement.step {
            let outcome = isUnderWay ? end(step) : begin(step)
            isUnderWay = outcome == nil
            guard let outcome else { break }
            replacement.advance(after: outcome)
            IdentityChecker.judge(files: postgres.files, on: postgres.machine.name, sim)
        }
        IdentityChecker.judge(before: before, after: postgres.files, on: postgres.machine.name, sim)
    }

    func finish() -> PostgresOutcome {
        while replacement.step != nil { proceed() }
        return failure.map { .failed($0) } ?? .done
    }

    /// nil: the step takes time.
    private func begin(_ step: Replacement.Step) -> Replacement.Outcome? {
        switch step {
        case .inspect: return isRewind ? inspectForRewind() : inspectForClone()
        case .stage:
            executeReseed(during: step)
            return nil
        case .record(.committed):
            former = (postgres.files.marker, postgres.files.dataID)
            (postgres.files.marker, postgres.files.dataID) = (isRewind ? .rewind : .clone, DataID(rawValue: sim.random.wide()))
        case .displace:
            guard isRewind else {
                executeReseed(during: step)
                return nil
            }
            if rewindPlan?.recoveryStep == step { recover() }
            // `pg_rewind` opens a session of its own, for which the source may have no slot.
            guard rewindSource != nil, !sim.random.chance(0.1) else {
                sim.mark("rewind retried")
                return fail(.unavailable, "could not connect", rewindPlan?.recoveryStep == step ? .failed : .failedWithoutWriting)
            }
            (postgres.files.isTorn, postgres.files.hasStandbySignal) = (true, false)
            return nil
        case .install: install()
        case .record(.installed): postgres.files.marker = isRewind ? .rewindComplete : .cloneComplete
        case .revert: (postgres.files.marker, postgres.files.dataID) = former
        case .record(.installing), .verify, .retire, .discard: break
        }
        return .done
    }

    private func end(_ step: Replacement.Step) -> Replacement.Outcome {
        if sim.random.chance(sim.plan.actionFailureRate) { return fail(.failed, "a random failure") }
        if step == .stage, postgres.server != nil { return fail(.preconditionFailed, "the server runs") }
        if isRewind, step == .stage, rewindPlan?.recoveryStep == step { recover() }
        let copies = reseedPlan?.steps(during: step).contains { if case .copy = $0 { true } else { false } } ?? true
        guard copies else { return .done }
        guard let source = isRewind ? rewindSource : postgres.source(endpoint) else { return fail(.unavailable, "the source was lost") }
        copy = source.files
        return .done
    }

    private var rewindSource: SimPostgres? {
        guard let source = postgres.source(endpoint), source.server?.phase == .primary else { return nil }
        return source.files.checkpointTimeline == source.files.timeline ? source : nil
    }

    private func inspectForClone() -> Replacement.Outcome {
        guard postgres.server == nil else { return fail(.preconditionFailed, "the server runs") }
        do {
            reseedPlan = try postgres.volume.plan(keepOldSeconds: keepOldSeconds, sourceAnswers: postgres.source(endpoint) != nil)
            return .done
        } catch {
            return fail(error.cause == .sourceUnavailable ? .unavailable : .preconditionFailed, error.message)
        }
    }

    private func inspectForRewind() -> Replacement.Outcome {
        let files = postgres.files
        guard postgres.server == nil, files.isPresent else { return fail(.preconditionFailed, "the server runs") }
        guard let source = postgres.source(endpoint) else { return fail(.unavailable, "the source does not answer") }
        guard source.server?.phase == .primary else { return fail(.failed, "the source is no primary") }
        let fork = TimelineFork.find(files.history, TimelineID(files.timeline), source.files.history, TimelineID(source.files.timeline))
        rewindPlan = RewindPlan(stopped: files.stopped, fork: fork)
        return .done
    }

    private func executeReseed(during step: Replacement.Step) {
        for part in reseedPlan?.steps(during: step) ?? [] { postgres.volume.execute(part, keepOldSeconds: keepOldSeconds) }
    }

    /// Single-user crash recovery, which ends with a checkpoint record.
    private func recover() {
        // A standby's record takes the place of one that its primary wrote.
        if postgres.files.wasStandby { postgres.files.isTorn = true }
        postgres.append(row: nil)
        postgres.files.flushed = postgres.files.records.count
        postgres.files.checkpointTimeline = postgres.files.timeline
        (postgres.files.state, postgres.files.hasStandbySignal, postgres.files.needsRecovery) = (.shutDown, false, false)
        postgres.files.wasStandby = false
    }

    private func install() {
        guard var files = copy else { return sim.violate("D48", "\(postgres.machine.name) installs a copy that was never made") }
        executeReseed(during: .install)
        files.cut(to: files.flushed)
        (files.marker, files.dataID) = (postgres.files.marker, postgres.files.dataID)
        (files.settings, files.isTorn, files.slots) = (isRewind ? postgres.files.settings : nil, false, [:])
        (files.memberSlots, files.heldCatalogXmin) = ([], [:])
        (files.hasStandbySignal, files.wasStandby, files.state) = (true, true, .inArchiveRecovery)
        files.generation = sim.nextRecordID()
        postgres.files = files
    }

    private func fail(_ code: ErrorCode, _ reason: String, _ outcome: Replacement.Outcome = .failed) -> Replacement.Outcome {
        failure = failure ?? BastionError(code, reason)
        return outcome
    }
}
