/// Lets only a few of the sessions that move log in, be read or exit at a time, in order of arrival.
final class MoveQueue {
    final class Ticket {
        fileprivate var start: (() -> Void)?
        fileprivate var onRelease: (() -> Void)?

        /// Leaves the queue, or frees the place that it has. Further calls do nothing.
        func release() {
            start = nil
            exchange(&onRelease, with: nil)?()
        }
    }

    /// While clients work, they must not be starved of CPU. While they wait, only the server's backlog must not overflow.
    private static let concurrency: (whileClientsWork: Int, whileClientsWait: Int) = (1, 16)

    var areClientsWaiting: Bool = false { didSet { if areClientsWaiting { loop.later(startNext) } } }

    private let loop: ProxyLoop
    private var waiting: ArraySlice<Ticket> = []
    private var running: Int = 0

    init(loop: ProxyLoop) { self.loop = loop }

    /// `start` is called later.
    func enqueue(_ start: @escaping () -> Void) -> Ticket {
        let ticket: Ticket = Ticket()
        ticket.start = start
        waiting.append(ticket)
        loop.later(startNext)
        return ticket
    }

    private func startNext() {
        let limit: Int = areClientsWaiting ? Self.concurrency.whileClientsWait : Self.concurrency.whileClientsWork
        while running < limit, let ticket = waiting.popFirst() {
            guard let start = exchange(&ticket.start, with: nil) else { continue }
            running += 1
            ticket.onRelease = {
                self.running -= 1
                self.loop.later(self.startNext)
            }
            start()
        }
        if waiting.isEmpty { waiting = [] }
    }
}
