import ClusterModel
import Host
import Synchronization

/// Runs one verification at a time in the background, for as long as somebody asks for it.
final class VerificationJobs: Sendable {
    private struct Job: Sendable {
        let id: RequestID
        var report: Verification = Verification(progress: "starting")
        /// nil: it was cancelled.
        var lease: Deadline? = .after(VerificationJobs.lease)
    }

    /// Limit: a job ends this long after the last question about it.
    private static let lease: Duration = .seconds(60)
    /// Limit: a finished job is kept for its client, which waits for other nodes.
    private static let maximumJobs: Int = 8

    private let input: PostgresSettingsInput
    private let damage: DamageWatch
    /// Only the last one can be running.
    private let jobs: Mutex<[Job]> = Mutex([])
    private let hasSwept: LiveValue<Bool> = LiveValue(false)

    init(input: PostgresSettingsInput, damage: DamageWatch) { (self.input, self.damage) = (input, damage) }

    func report(for order: VerificationOrder) throws(BastionError) -> Verification {
        let answer: (report: Verification, isNew: Bool)? = jobs.withLock { jobs in
            if let index = jobs.firstIndex(where: { $0.id == order.id }) {
                if jobs[index].lease != nil { jobs[index].lease = .after(Self.lease) }
                return (jobs[index].report, false)
            }
            guard jobs.last?.report.progress == nil else { return nil }
            let job: Job = Job(id: order.id)
            jobs = Array(jobs.suffix(Self.maximumJobs - 1)) + [job]
            return (job.report, true)
        }
        guard let answer else {
            throw BastionError(.busy, "another verification is running", hint: "wait for it, or run `pgbastion verify --cancel`")
        }
        if answer.isNew { Task { await run(order) } }
        return answer.report
    }

    func cancel() { changeLast { $0.lease = nil } }

    /// Once, when the server first answers: ends what an earlier daemon has left running.
    func sweep(facts: PostgresFacts) {
        guard facts.server != nil, !hasSwept.value else { return }
        hasSwept.value = true
        guard jobs.withLock({ $0.isEmpty }) else { return }
        Task { [input] in try await Verifier(input: input, bytesPerSecond: 0, progress: { _ in }).cancelStatements() }
    }

    private func run(_ order: VerificationOrder) async {
        let verifier: Verifier = Verifier(input: input, bytesPerSecond: order.bytesPerSecond) { [self] line in
            changeLast { if $0.id == order.id, $0.report.progress != nil { $0.report.progress = line } }
        }
        let outcome: LiveValue<Verification?> = LiveValue(nil)
        let work: Task<Void, Never> = Task { outcome.value = await verify(with: verifier) }
        while outcome.value == nil {
            do {
                try await Task.sleep(for: .milliseconds(250))
                guard jobs.withLock({ $0.last?.lease?.isOver ?? true }) else { continue }
                work.cancel()
                // Repeated, because a statement may begin just after it.
                try await verifier.cancelStatements()
            } catch {
                // A server that does not answer has no statements left, or is asked again.
                continue
            }
        }
        guard var report = outcome.value else { return }
        if work.isCancelled, report.error != nil { report.error = "the verification was stopped" }
        changeLast { $0.report = report }
    }

    private func verify(with verifier: Verifier) async -> Verification {
        var report: Verification = Verification()
        do throws(BastionError) {
            let (data, start): (DataID?, WallTime) = (try DataIdentity.read(input.dataIDFile)?.id, .now)
            let outcome: Verifier.Outcome = await verifier.run()
            report = outcome.result
            guard let data, try DataIdentity.read(input.dataIDFile)?.id == data else {
                return Verification(error: "the node has no data, or they were replaced meanwhile")
            }
            if !report.findings.isEmpty {
                try damage.note(places: report.findings.map(\.place), needingAmcheck: outcome.failedAmcheck, of: data)
            } else if report.isIntact, !outcome.coverage.lacksRelation {
                try await damage.noteIntact(data, since: start, withoutAmcheck: outcome.coverage.lacking)
            }
        } catch {
            report.fail(error)
        }
        return report
    }

    private func changeLast(_ change: (inout Job) -> Void) {
        jobs.withLock { if !$0.isEmpty { change(&$0[$0.count - 1]) } }
    }
}
