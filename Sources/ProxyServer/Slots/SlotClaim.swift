import AccessRules
import ClusterModel

/// One session's connection slot on one server, from the wait for it to the session's end (PX17).
final class SlotClaim {
    private enum State { case waiting(ticket: Int), connecting, held, released }

    /// A wait that is longer is not just the question to the server's node.
    private static let noticeableWait: Duration = .milliseconds(50)

    private let node: NodeName
    private let host: LoopSessions
    private var state: State = .released
    private var timer: LoopTimer?
    private var hasFoundFull: Bool = false

    init(server node: NodeName, host: LoopSessions) {
        self.node = node
        self.host = host
    }

    private var queue: SlotQueue { host.surroundings.slots }

    /// - Parameters:
    ///   - user: nil if the proxy cannot read it.
    ///   - onWait: Called at once if `then` is not.
    ///   - then: Gets nil once the session may connect.
    func acquire(user: String?, options: QueueOptions, onWait: () -> Void, then: @escaping (ProxyRefusal?) -> Void) {
        let entry: SlotQueue.Entry = queue.enter(server: node, options: options) {
            let wake: @Sendable (Bool) -> Void = host.loop.callback { [self] _ in
                guard case .waiting = state else { return }
                timer?.cancel()
                state = .connecting
                if hasFoundFull { host.note(.queued(.admitted, backend: node)) }
                then(nil)
            }
            return { wake(true) }
        }
        switch entry {
        case .admitted:
            state = .connecting
            then(nil)
        case .waiting(let ticket):
            state = .waiting(ticket: ticket)
            onWait()
            watch(user: user, options: options, until: .now + options.timeout) { [self] outcome, text in
                release()
                host.note(.queued(outcome, backend: node))
                then(.serverFull(node.rawValue, outcome: text))
            }
        }
    }

    private func watch(
        user: String?, options: QueueOptions, until deadline: ContinuousClock.Instant,
        refuse: @escaping (ProxyEvent.QueueOutcome, _ text: String) -> Void
    ) {
        timer = host.loop.schedule(after: hasFoundFull ? max(.zero, deadline - .now) : Self.noticeableWait) { [self] in
            if hasFoundFull { return refuse(.timeout, "no connection slot became free within \(options.timeout.inSeconds) s") }
            hasFoundFull = queue.isFull(server: node)
            watch(user: user, options: options, until: deadline, refuse: refuse)
            guard hasFoundFull else { return }
            lookUpPrivilege(of: user) { [self] isPrivileged in
                guard case .waiting(let ticket) = state else { return }
                if queue.claimPlace(ticket: ticket, server: node, isPrivileged: isPrivileged, size: options.size) { return }
                refuse(.queueFull, "\(options.size) clients are waiting")
            }
        }
    }

    private func lookUpPrivilege(of user: String?, then: @escaping (_ mayUseReservedSlots: Bool) -> Void) {
        guard let user else { return then(false) }
        host.surroundings.roles.lookUp(RoleQuestion(role: user, server: node, acceptsReplica: true), on: host.loop) { role in
            then(role?.mayUseReservedSlots == true)
        }
    }

    /// The server counts the session from now on.
    func noteLoggedIn() {
        guard case .connecting = state else { return }
        state = .held
        queue.noteLoginEnded(server: node)
    }

    func release() {
        timer?.cancel()
        switch exchange(&state, with: .released) {
        case .waiting(let ticket) where queue.leave(ticket: ticket, server: node): break
        case .waiting, .connecting: queue.noteLoginEnded(server: node)
        case .held: queue.noteSessionEnded(server: node)
        case .released: break
        }
    }
}
