import ClusterModel
import Dispatch
import Synchronization

/// What a proxy asks of a server's node.
package struct SlotQuestion: Sendable, Hashable, Codable {
    package var server: NodeName
    /// Logins that the server may not count yet.
    package var connecting: Int
    package var reserve: Int
}

/// PX17: lets new sessions through to a server while its node grants connection slots, and keeps the others in order of arrival.
///
/// A node that cannot be asked limits nothing: its server then refuses by itself.
final class SlotQueue: Sendable {
    /// Answers once, from any thread; nil if nobody could tell.
    typealias Source = @Sendable (SlotQuestion, _ answer: @escaping @Sendable (SlotGrant?) -> Void) -> Void

    enum Entry {
        case admitted
        case waiting(ticket: Int)
    }

    private struct Waiter {
        var ticket: Int
        var isPrivileged: Bool = false
        var wake: @Sendable () -> Void
    }

    private struct Server {
        var grant: SlotGrant?
        var answeredAt: ContinuousClock.Instant?
        var left: Int = 0
        var connecting: Int = 0
        var admittedSinceAsking: Int = 0
        var isAsking: Bool = false
        var failures: Int = 0
        var reserve: Int = 0
        var waiters: [Waiter] = []

        var isUnlimited: Bool { answeredAt != nil && grant == nil }
        var isFull: Bool { grant?.count == 0 }
        func isOlder(than age: Duration) -> Bool { answeredAt.map { $0.duration(to: .now) >= age } ?? true }

        mutating func admit() {
            left -= 1
            connecting += 1
            admittedSinceAsking += 1
        }

        mutating func admitWaiters() -> [Waiter] {
            let count: Int = isUnlimited ? waiters.count : isOlder(than: SlotGrant.lifetime) ? 0 : max(0, min(left, waiters.count))
            defer { waiters.removeFirst(count) }
            for _ in 0..<count { admit() }
            return Array(waiters.prefix(count))
        }
    }

    private static let retryInterval: DispatchTimeInterval = .milliseconds(100)
    /// Limit: a full server is believed to be full for so many questions without an answer.
    private static let failureLimit: Int = 3

    private let source: Source
    private let servers: Mutex<[NodeName: Server]> = Mutex([:])
    private let lastTicket: Atomic<Int> = Atomic(0)

    init(source: @escaping Source) { self.source = source }

    /// After `admitted`, and after `wake`, the caller owes a `noteLoginEnded`.
    func enter(server node: NodeName, options: QueueOptions, wake: () -> @Sendable () -> Void) -> Entry {
        let (entry, asks): (Entry, Bool) = servers.withLock { servers in
            Self.enter(&servers[node, default: Server()], options: options) {
                Waiter(ticket: lastTicket.add(1, ordering: .relaxed).newValue, wake: wake())
            }
        }
        if asks { ask(node) }
        return entry
    }

    private static func enter(_ server: inout Server, options: QueueOptions, waiter: () -> Waiter) -> (Entry, asks: Bool) {
        server.reserve = options.reserve
        let isAging: Bool = server.isOlder(than: SlotGrant.lifetime * 0.9)
        let isExpired: Bool = isAging && server.isOlder(than: SlotGrant.lifetime)
        if server.isUnlimited || (server.left > 0 && server.waiters.isEmpty && !isExpired) {
            server.admit()
            return (.admitted, isAging && !exchange(&server.isAsking, with: true))
        }
        let added: Waiter = waiter()
        server.waiters.append(added)
        return (.waiting(ticket: added.ticket), !exchange(&server.isAsking, with: true))
    }

    /// Spares the first sessions of a new primary the wait for an answer.
    func prepare(server node: NodeName, options: QueueOptions) {
        let asks: Bool = servers.withLock { servers in
            servers[node, default: Server()].reserve = options.reserve
            return !exchange(&servers[node, default: Server()].isAsking, with: true)
        }
        if asks { ask(node) }
    }

    func isFull(server node: NodeName) -> Bool {
        servers.withLock { $0[node]?.isFull == true && $0[node]?.isOlder(than: SlotGrant.lifetime) == false }
    }

    /// Whether fewer than `size` clients are ahead of this one. A privileged client counts only its kind, and one of those always fits.
    ///
    /// `enter` cannot decide this: a burst may arrive before the answer that the server is full, and the role is known later still.
    func claimPlace(ticket: Int, server node: NodeName, isPrivileged: Bool, size: Int) -> Bool {
        servers.withLock { servers in
            guard let index = servers[node]?.waiters.firstIndex(where: { $0.ticket == ticket }) else { return true }
            guard isPrivileged else { return index < size }
            guard servers[node]?.waiters.count(where: \.isPrivileged) ?? 0 < max(1, size) else { return false }
            servers[node]?.waiters[index].isPrivileged = true
            return true
        }
    }

    /// - Returns: false if the waiter has been admitted meanwhile.
    func leave(ticket: Int, server node: NodeName) -> Bool {
        servers.withLock { servers in
            guard let index = servers[node]?.waiters.firstIndex(where: { $0.ticket == ticket }) else { return false }
            servers[node]?.waiters.remove(at: index)
            return true
        }
    }

    func noteLoginEnded(server node: NodeName) { servers.withLock { $0[node]?.connecting -= 1 } }

    /// The slot of a session that has ended goes to the next one without a question.
    func noteSessionEnded(server node: NodeName) {
        let woken: [Waiter] = servers.withLock { servers in
            guard let grant = servers[node]?.grant, !grant.isOverdrawn, servers[node]?.left ?? 0 < max(1, grant.count) else { return [] }
            servers[node]?.left += 1
            return servers[node]?.admitWaiters() ?? []
        }
        for waiter in woken { waiter.wake() }
    }

    private func ask(_ node: NodeName) {
        let question: SlotQuestion = servers.withLock { servers in
            servers[node]?.admittedSinceAsking = 0
            return SlotQuestion(server: node, connecting: servers[node]?.connecting ?? 0, reserve: servers[node]?.reserve ?? 0)
        }
        source(question) { [self] grant in
            let (woken, asksAgain): ([Waiter], Bool) = servers.withLock { Self.take(grant, into: &$0[node, default: Server()]) }
            for waiter in woken { waiter.wake() }
            guard asksAgain else { return }
            DispatchQueue.global().asyncAfter(deadline: .now() + (woken.isEmpty ? Self.retryInterval : .milliseconds(0))) { self.ask(node) }
        }
    }

    private static func take(_ grant: SlotGrant?, into server: inout Server) -> (woken: [Waiter], asksAgain: Bool) {
        server.failures = grant == nil ? server.failures + 1 : 0
        if grant != nil || !server.isFull || server.failures >= failureLimit {
            (server.grant, server.answeredAt, server.left) = (grant, .now, (grant?.count ?? 0) - server.admittedSinceAsking)
        }
        var woken: [Waiter] = server.admitWaiters()
        if grant?.admitsPrivileged == true, let index = server.waiters.firstIndex(where: \.isPrivileged) {
            server.admit()
            woken.append(server.waiters.remove(at: index))
        }
        server.isAsking = !server.waiters.isEmpty
        return (woken, server.isAsking)
    }
}
