import ClusterModel
import FailoverCore
import Guard
import NIOCore
import NodeCore
import RaftCore
import Synchronization

/// Runs the core: one event loop takes inputs in their order, steps the node, and carries its effects out front to back.
///
/// What arrives in the same turn of the loop is looked at together: changes that many ask for at once are one write (ST2).
///
/// It is the loop of the transport between members: a heartbeat is read, handled and answered without another thread.
///
/// - Safety: `node` is touched on `loop` only. No effect waits: disk, PostgreSQL and guard have threads of their own, so no lease,
///   timer or guard work ever waits for them (ST9).
package final class NodeDriver: @unchecked Sendable {
    private let loop: any EventLoop
    private let runner: FairTaskRunner
    private var node: BastionNode
    private let outside: any EffectPerformer
    private var alarm: (at: ClockStamp, timer: Scheduled<Void>)?
    private var requests: [UInt64: CheckedContinuation<Result<ClusterReply, BastionError>, Never>] = [:]
    private var nextRequest: UInt64 = 0
    private var isStopped = false
    // What this turn of the loop brought.
    private var inputs: [NodeInput] = []
    private var readers: [(BastionNode) -> Void] = []
    private var viewers: [CheckedContinuation<ClusterView, Never>] = []
    private var turnIsDue = false
    private let leads = Atomic<Bool>(false)
    private var notedCommit = LogIndex.zero
    private var notedLeader = false
    private let lastStep = Atomic<Int64>(0)
    private let wallClock: @Sendable () -> Int64

    package init(
        node: BastionNode, loop: any EventLoop, outside: any EffectPerformer, wallClock: @escaping @Sendable () -> Int64
    ) {
        self.node = node
        self.loop = loop
        runner = FairTaskRunner(loop: loop)
        self.outside = outside
        self.wallClock = wallClock
    }

    /// Time begins to pass.
    package func start() {
        loop.flatSubmit { self.runner.start() }.whenFailure { [outside] error in
            outside.perform(.halt(.failed, "could not create a pipe for the event loop: \(error)"))
        }
        submit(.tick)
    }

    package func stop() {
        loop.execute {
            self.isStopped = true
            self.runner.stop()
            self.alarm?.timer.cancel()
            self.alarm = nil
            for waiting in self.requests.values {
                waiting.resume(returning: .failure(BastionError(.unavailable, "the daemon is stopping")))
            }
            self.requests = [:]
        }
    }

    package func submit(_ input: NodeInput) {
        if loop.inEventLoop { add(input) } else { loop.execute { self.add(input) } }
    }

    /// Whether this node led when it was last looked at: a change need not ask who does.
    package var isLeading: Bool { leads.load(ordering: .relaxed) }

    /// Milliseconds since the last step: the loop makes progress when this is small (X10).
    package var millisecondsSinceStep: Int64 {
        (SystemClock.now().raw - lastStep.load(ordering: .relaxed)) / 1_000_000
    }

    /// A change for this node as leader.
    package func request(
        _ request: ClusterRequest, _ metadata: RequestMetadata, peer: PeerIdentity?
    ) async -> Result<ClusterReply, BastionError> {
        await withCheckedContinuation { continuation in
            loop.execute {
                guard !self.isStopped else {
                    return continuation.resume(returning: .failure(BastionError(.unavailable, "the daemon is stopping")))
                }
                self.nextRequest += 1
                self.requests[self.nextRequest] = continuation
                self.add(.request(id: self.nextRequest, request, metadata, peer: peer))
            }
        }
    }

    package func view() async -> ClusterView {
        await withCheckedContinuation { continuation in
            loop.execute {
                self.viewers.append(continuation)
                self.askForTurn()
            }
        }
    }

    /// Reads something of the node between two steps; what was submitted before is in it.
    package func look<Value: Sendable>(_ body: @escaping @Sendable (BastionNode) -> Value) async -> Value {
        await withCheckedContinuation { continuation in
            loop.execute {
                self.readers.append { continuation.resume(returning: body($0)) }
                self.askForTurn()
            }
        }
    }

    // MARK: Turns of the loop

    private func add(_ input: NodeInput) {
        inputs.append(input)
        askForTurn()
    }

    /// Behind everything that the loop has to do already, which may bring more.
    private func askForTurn() {
        guard !turnIsDue else { return }
        turnIsDue = true
        runner.execute { self.turn() }
    }

    private func turn() {
        // What an effect brings is for the next turn.
        turnIsDue = false
        let arrived = inputs
        inputs = []
        var together: [NodeInput] = []
        for input in arrived {
            if !input.isOnlyConsensus, !together.isEmpty {
                step(together)
                together = []
            }
            together.append(input)
            if !input.isOnlyConsensus {
                step(together)
                together = []
            }
        }
        if !together.isEmpty { step(together) }
        answerReaders()
    }

    private func answerReaders() {
        let (reading, viewing) = (readers, viewers)
        (readers, viewers) = ([], [])
        for read in reading { read(node) }
        guard !viewing.isEmpty else { return }
        let view = node.view(now: SystemClock.now(), wallTime: wallClock())
        for viewer in viewing { viewer.resume(returning: view) }
    }

    private func step(_ inputs: [NodeInput]) {
        guard !isStopped else { return }
        // LE2: read after the inputs were received, before anything is sent.
        let now = SystemClock.now()
        lastStep.store(now.raw, ordering: .relaxed)
        carryOut(node.take(inputs, now: now, wallTime: wallClock()))
        carryOut(node.think())
        if node.raft.commitIndex > notedCommit {
            notedCommit = node.raft.commitIndex
            outside.committed(notedCommit)
        }
        leads.store(node.raft.role == .leader, ordering: .relaxed)
        let knowsLeader = node.raft.leader != nil
        if knowsLeader != notedLeader {
            notedLeader = knowsLeader
            outside.leaderIsKnown(knowsLeader)
        }
        setAlarm()
    }

    private func carryOut(_ effects: [NodeEffect]) {
        for effect in effects {
            if case .reply(let id, let result) = effect {
                requests.removeValue(forKey: id)?.resume(returning: result)
            } else {
                outside.perform(effect)
            }
        }
    }

    // MARK: Time

    /// One that rings too early looks again: most of them are put off by what comes before.
    private func setAlarm() {
        let wanted = node.wakeAt
        if let alarm, alarm.at.raw <= wanted.raw { return }
        alarm?.timer.cancel()
        let delay = max(0, wanted.since(SystemClock.now()).inNanoseconds) + NodeDriver.rounding
        alarm = (wanted, loop.assumeIsolated().scheduleTask(in: .nanoseconds(delay)) { [weak self] in self?.ring() })
    }

    private func ring() {
        alarm = nil
        if SystemClock.now().raw >= node.wakeAt.raw { add(.tick) } else { setAlarm() }
    }

    /// The loop counts another clock, which may be slewed against this one.
    private static let rounding: Int64 = 250_000
}

/// Carries out effects without waiting; called on the driver's loop, in order.
package protocol EffectPerformer: Sendable {
    func perform(_ effect: NodeEffect)
    /// Everything up to `index` is committed; called behind the effects that store it.
    func committed(_ index: LogIndex)
    /// Whether this node knows a leader has changed.
    func leaderIsKnown(_ isKnown: Bool)
}
