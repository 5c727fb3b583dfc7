import Synchronization

/// Leads logical consumers away from a node that is cut off, while it can tell them, and keeps them where a primary will serve (PX19).
///
/// A subscription tries its hosts in order and has no connect timeout. Each attempt at a machine that has gone silent costs it a minute or
/// more, so it should neither wait for this node's end nor run out of hosts during the failover.
final class ConsumerRouting: Sendable {
    /// Limit: replicas that confirm nothing for so long are taken for unreachable, if the Raft leader is.
    private static let stallLimit: Duration = .seconds(1)
    /// Limit: then a consumer may try again, because a paused cluster goes on without a Raft leader.
    private static let refusalLimit: Duration = .seconds(10)
    /// Limit: how long a consumer's login waits for a primary.
    private static let holdLimit: Duration = .seconds(30)

    private let endedAt: Mutex<ContinuousClock.Instant?> = Mutex(nil)

    /// - Parameter stall: For how long the replicas have not advanced while the stream is held.
    func endsStream(after stall: Duration, on board: RouteBoard) -> Bool {
        guard stall >= Self.stallLimit, board.lacksLeader else { return false }
        endedAt.withLock { $0 = .now }
        return true
    }

    func refuses(login startup: StartupMessage?, on board: RouteBoard) -> Bool {
        guard startup?.replication == .logical, board.lacksLeader, let ended = endedAt.withLock({ $0 }) else { return false }
        return ended.duration(to: .now) < Self.refusalLimit
    }

    func holdLimit(for startup: StartupMessage?, on board: RouteBoard) -> Duration {
        max(board.holdLimit, startup?.replication == .logical && !board.lacksLeader ? Self.holdLimit : .zero)
    }
}
