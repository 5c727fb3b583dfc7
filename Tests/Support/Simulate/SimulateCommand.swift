import FoundationEssentials
import Glibc
import SimulationKit

/// `pgbastion-simulate FIRST LAST [STEP]` runs these seeds of the swarm and prints one line for each. `pgbastion-simulate SEED` also prints
/// the story of that run. The exit status is 1 if a seed failed, and 2 for bad arguments.
@main
struct SimulateCommand {
    static func main() {
        let arguments = CommandLine.arguments.dropFirst()
        let numbers = arguments.compactMap { UInt64($0) }
        let step = numbers.count == 3 ? Int(clamping: numbers[2]) : 1
        guard numbers.count == arguments.count, (1...3).contains(numbers.count), step > 0 else {
            emit("usage: pgbastion-simulate SEED | FIRST LAST [STEP]")
            exit(2)
        }
        let tellsStory = numbers.count == 1
        var hasFailed = false
        for seed in stride(from: numbers[0], through: numbers[tellsStory ? 0 : 1], by: step) {
            let outcome = SimRun.swarm(seed, isTold: tellsStory)
            if tellsStory { emit(outcome.story.joined(separator: "\n")) }
            let verdict = outcome.failure.map { "FAILED \($0)" } ?? "ok"
            emit("seed \(seed) trace \(String(outcome.hash, radix: 16)) [\(outcome.marks.sorted().joined(separator: ","))] \(verdict)")
            if outcome.failure != nil { hasFailed = true }
        }
        exit(hasFailed ? 1 : 0)
    }

    /// Unbuffered, so that a crash leaves the lines of the seeds before it.
    private static func emit(_ line: String) {
        let bytes = Array((line + "\n").utf8)
        if write(STDOUT_FILENO, bytes, bytes.count) != bytes.count { exit(2) }
    }
}
