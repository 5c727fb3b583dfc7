/// Lets only a few of the sessions that move log in, be read or exit at a time: first those whose client waits, then the others.
final class MoveQueue {
    final class Ticket {
        fileprivate var start: (() -> Void)?
        fileprivate var onRelease: (() -> Void)?
        fileprivate var isUrgent: Bool = false

        var isWaiting: Bool { start != nil }

        /// Leaves the queue, or frees the place that it has. Further calls do nothing.
        func release() {
            start = nil
            exchange(&onRelease, with: nil)?()
        }
    }

    /// How many jobs for which no client waits may run at a time.
    enum Pace: Int {
        /// Writes wait, and the processors belong to the shutdown and the promotion.
        case stopped = 0
        /// For the long first stage of a switchover, in which the clients must not be starved of CPU.
        case gentle = 1
        case brisk = 4
    }

    /// Limit: the server's backlog must not overflow.
    private static let urgentLimit: Int = 16
    /// Limit: a job that takes longer goes on without its place, so that one stuck server process stops no other session.
    private static let placeTimeout: Duration = .seconds(1)
    /// Limit: after so many jobs the loop attends to its connections, which jobs that end at once would keep it from.
    private static let batch: (size: Int, pause: Duration) = (8, .milliseconds(1))

    var pace: Pace = .brisk { didSet { if pace != oldValue { loop.later(startNext) } } }
    private(set) var startCount: Int = 0

    private let loop: ProxyLoop
    private var urgent: ArraySlice<Ticket> = []
    private var waiting: ArraySlice<Ticket> = []
    private var running: Int = 0
    private var leftInBatch: Int = MoveQueue.batch.size

    init(loop: ProxyLoop) { self.loop = loop }

    /// `start` is called later.
    func enqueue(_ start: @escaping () -> Void) -> Ticket {
        let ticket: Ticket = Ticket()
        ticket.start = start
        waiting.append(ticket)
        loop.later(startNext)
        return ticket
    }

    /// A client now waits for this job.
    func hurry(_ ticket: Ticket) {
        guard ticket.isWaiting, !exchange(&ticket.isUrgent, with: true) else { return }
        urgent.append(ticket)
        loop.later(startNext)
    }

    private func startNext() {
        while running < Self.urgentLimit, let ticket = urgent.popFirst() { if ticket.isWaiting { run(ticket) } }
        while running < pace.rawValue, leftInBatch > 0, let ticket = waiting.popFirst() {
            guard ticket.isWaiting else { continue }
            leftInBatch -= 1
            run(ticket)
            guard leftInBatch == 0 else { continue }
            loop.schedule(after: Self.batch.pause) {
                self.leftInBatch = Self.batch.size
                self.startNext()
            }
        }
        if urgent.isEmpty { urgent = [] }
        if waiting.isEmpty { waiting = [] }
    }

    private func run(_ ticket: Ticket) {
        let timer: LoopTimer = loop.schedule(after: Self.placeTimeout, ticket.release)
        running += 1
        startCount += 1
        ticket.onRelease = {
            timer.cancel()
            self.running -= 1
            self.loop.later(self.startNext)
        }
        exchange(&ticket.start, with: nil)?()
    }
}
