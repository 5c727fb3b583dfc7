import ClusterModel
import Dispatch
import Glibc
import Host
import Synchronization

/// Tells a server that hangs from one that is only busy, while it leaves a check unanswered (DE3).
///
/// A busy server still does two things, whatever locks its sessions wait for: its postmaster answers the first bytes of a
/// connection, and its processes use a processor or wait for one.
final class HangWatch: Sendable {
    /// A check that is answered sooner costs nothing.
    private static let patience = DispatchTimeInterval.milliseconds(500)
    private static let interval = DispatchTimeInterval.milliseconds(500)

    private struct State {
        /// Of the oldest check without an answer.
        var round: UInt64?
        var rounds: UInt64 = 0
        var still: Stillness?
    }

    /// Since when nothing of the server has moved.
    private struct Stillness {
        var knock: Knock
        var since: Int64
        var work: Int64
    }

    private let input: PostgresSettingsInput
    private let state = Mutex(State())
    private let queue = DispatchQueue(label: "pgbastion.hang")

    init(_ input: PostgresSettingsInput) { self.input = input }

    /// A check begins. Until one is answered the server is watched.
    func begin() {
        let round: UInt64? = state.withLock { state in
            guard state.round == nil else { return nil }
            state.rounds += 1
            state.round = state.rounds
            return state.round
        }
        if let round { queue.asyncAfter(deadline: .now() + HangWatch.patience) { [weak self] in self?.look(round) } }
    }

    /// The server answered, or does not run.
    func end() {
        state.withLock { state in
            state.round = nil
            state.still = nil
        }
    }

    /// For how long the server has neither answered a connection nor worked; nil while it does either.
    var stillness: Duration? {
        state.withLock { state in
            guard let still = state.still, !still.knock.isAnswered else { return nil }
            return .nanoseconds(Deadline.now() - still.since)
        }
    }

    /// Only reads of `/proc` and of the socket, and `postmaster.pid`: should that disk hang, this queue alone waits for it.
    private func look(_ round: UInt64) {
        guard state.withLock({ $0.round == round }) else { return }
        let work = DataDirectory.postmasterPID(input.dataDirectory).flatMap(ServerWork.nanoseconds)
        let before = state.withLock { $0.still }
        let next = work.flatMap { continued(before, $0) }
        let goesOn = state.withLock { state in
            guard state.round == round else { return false }
            state.still = next
            return true
        }
        if goesOn { queue.asyncAfter(deadline: .now() + HangWatch.interval) { [weak self] in self?.look(round) } }
    }

    private func continued(_ before: Stillness?, _ work: Int64) -> Stillness? {
        let now = Deadline.now()
        if let before, !before.knock.isAnswered {
            // The processes that write in the background may be left of a server that hangs: they need less than a hundredth.
            if work >= before.work, work - before.work <= max(5_000_000, (now - before.since) / 100) { return before }
        }
        return Knock(input).map { Stillness(knock: $0, since: now, work: work) }
    }
}

/// What the processes of a server had and wanted of the processors.
enum ServerWork {
    /// Time on a processor and time of waiting for one, of the postmaster and all its children; nil when the kernel does not say.
    static func nanoseconds(of postmaster: pid_t) -> Int64? {
        let children = HostProcess(pid: postmaster).children ?? []
        guard !children.isEmpty else { return nil }
        var sum: Int64 = 0
        for pid in [postmaster] + children {
            // A process that ended meanwhile was at work.
            guard let scheduled = HostProcess(pid: pid).scheduledNanoseconds else { return nil }
            sum += scheduled
        }
        return sum
    }
}
