import ClusterModel
import DataCore
import Testing

@Suite struct ReplacementTests {
    private static let all: [Replacement.Step] = [
        .inspect, .stage, .record(.committed), .displace, .record(.installing), .install, .verify, .record(.installed), .retire,
    ]

    private func steps(of start: Replacement?, outcomes: [Replacement.Step: Replacement.Outcome] = [:]) -> [Replacement.Step] {
        var replacement = start
        var taken: [Replacement.Step] = []
        while let step = replacement?.step {
            taken.append(step)
            replacement?.advance(after: outcomes[step] ?? .done)
        }
        return taken
    }

    @Test func `D48 a failure is cleaned up before the point of no return, and left to the journal after it`() {
        #expect(steps(of: Replacement()) == Self.all)
        let cleanup: [Replacement.Step: [Replacement.Step]] = [.stage: [.discard], .record(.committed): [.revert, .discard]]
        for (index, step) in Self.all.enumerated() {
            #expect(steps(of: Replacement(), outcomes: [step: .failed]) == Self.all[...index] + cleanup[step, default: []], "\(step)")
        }
    }

    @Test func `D48 the old data gets its identity back only if no attempt has written to it`() {
        let outcomes: [Replacement.Step: Replacement.Outcome] = [.displace: .failedWithoutWriting]
        #expect(steps(of: Replacement(), outcomes: outcomes).suffix(3) == [.displace, .revert, .discard])
        #expect(steps(of: Replacement(resuming: .committed, isDisplacementRepeatable: true), outcomes: outcomes) == [.displace])
        #expect(steps(of: Replacement(), outcomes: [.install: .failedWithoutWriting]).last == .install)
    }

    @Test func `D48 a job resumes after its last recorded stage, unless the old data is half consumed`() {
        #expect(steps(of: Replacement(resuming: nil, isDisplacementRepeatable: false)) == Self.all)
        #expect(Replacement(resuming: .committed, isDisplacementRepeatable: false) == nil)
        for (index, step) in Self.all.enumerated() {
            guard case .record(let stage) = step else { continue }
            #expect(steps(of: Replacement(resuming: stage, isDisplacementRepeatable: true)) == Array(Self.all[(index + 1)...]))
        }
    }

    @Test func `AG19 only a former primary is recovered before the point of no return`() {
        func step(isClean: Bool = false, wasStandby: Bool = false, fork: UInt64?) -> Replacement.Step? {
            let control = ControlFile(
                systemIdentifier: 1, state: .inProduction, timeline: TimelineID(2), checkpointLSN: LSN(100), redoLSN: LSN(100),
                minimumRecoveryLSN: .zero, minimumRecoveryTimeline: TimelineID(0), hasChecksums: true, logHints: true)
            let end = WALPosition(timeline: TimelineID(2), lsn: LSN(900))
            let stopped = StoppedServer(control: control, end: end, isCleanShutdown: isClean, wasStandby: wasStandby, history: [])
            return RewindPlan(stopped: stopped, fork: fork.map { WALPosition(timeline: TimelineID(2), lsn: LSN($0)) }).recoveryStep
        }
        #expect(step(isClean: true, fork: 800) == nil)
        #expect(step(fork: 800) == .stage && step(fork: 900) == .stage)
        #expect(step(wasStandby: true, fork: 800) == .displace && step(fork: 901) == .displace && step(fork: nil) == .displace)
    }

    @Test func `AG19 saved WAL takes at most 1 GiB and a quarter of the free space`() {
        func saved(of count: Int, freeMiB: UInt64) -> Int {
            RewindPlan.savedSegments(of: count, segmentBytes: 16 << 20, freeBytes: freeMiB << 20)
        }
        #expect(saved(of: 13, freeMiB: 150) == 2 && saved(of: 13, freeMiB: 63) == 0)
        #expect(saved(of: 13, freeMiB: 100_000) == 13 && saved(of: 1000, freeMiB: 100_000) == 64)
    }

    @Test func `D48 only an error before the size line proves that pg_rewind wrote nothing`() {
        func output(_ lines: String...) -> RewindOutput { lines.reduce(into: RewindOutput()) { $0.read(line: $1) } }
        let connected = "pg_rewind: connected to server"
        let full = output(
            "pg_rewind: error: connection to server at \"10.0.1.2\", port 5434 failed: FATAL:  sorry, too many clients already")
        #expect(full.failedWithoutWriting && full.hasLostConnection)
        let noWAL = output(connected, "pg_rewind: fatal: could not find previous WAL record at 0/3000060")
        #expect(noWAL.failedWithoutWriting && !noWAL.hasLostConnection)
        #expect(!output(connected).failedWithoutWriting)
        let size = "pg_rewind: need to copy 52 MB (total source directory size is 73 MB)"
        for line in [size, "    0/53248 kB (0%) copied"] {
            #expect(!output(connected, line, "pg_rewind: error: could not write file").failedWithoutWriting)
        }
        #expect(RewindOutput.neededMegabytes(line: size) == 52)
    }
}
