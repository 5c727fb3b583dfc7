/// Lets only a few of the sessions that move log in at a time, so that they do not overrun the server's backlog.
final class LoginQueue {
    final class Ticket {
        fileprivate var start: (() -> Void)?
        fileprivate var onRelease: (() -> Void)?

        /// Leaves the queue, or frees the place that it has. Further calls do nothing.
        func release() {
            start = nil
            exchange(&onRelease, with: nil)?()
        }
    }

    private static let concurrency: Int = 16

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
        while running < Self.concurrency, let ticket = waiting.popFirst() {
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
