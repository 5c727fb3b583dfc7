import ClusterModel

/// PX14: finds out when the sessions of one event loop have reached the present stage of a switchover.
final class StageWatch {
    private static let interval: Duration = .milliseconds(2)

    private unowned let host: LoopSessions
    private var timer: LoopTimer?
    private var lastInQueue: MoveQueue.Ticket?
    /// The last switchover that has paused clients.
    private var pausedBy: String?

    init(host: LoopSessions) { self.host = host }

    func tableChanged() {
        timer?.cancel()
        lastInQueue?.release()
        guard let stage = host.board.switchoverStage else { return host.moves.areClientsWaiting = true }
        if stage.isDrained { pausedBy = stage.id }
        host.moves.areClientsWaiting = pausedBy == stage.id
        guard !host.hasSession(delaying: stage) else { return timer = host.loop.schedule(after: Self.interval, tableChanged) }
        guard !stage.isDrained else { return report(stage) }
        // The readings that have queued behind the logins stay out of the pause too.
        lastInQueue = host.moves.enqueue { [unowned self] in
            lastInQueue?.release()
            report(stage)
        }
    }

    private func report(_ stage: SwitchoverStage) {
        if host.board.noteReached(stage, by: ObjectIdentifier(host)) { host.note(.reached(stage)) }
    }
}
