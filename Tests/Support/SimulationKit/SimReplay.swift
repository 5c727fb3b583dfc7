/// The startup process of a replica. It follows the WAL receiver after a short delay, or at the limited speed that the plan gives it.
struct SimReplay {
    private static let stepsPerSecond: UInt64 = 20

    let postgres: SimPostgres

    private var sim: Simulation { postgres.sim }
    private var bytesPerSecond: UInt64? { sim.plan.slowReplay.flatMap { $0.machine == postgres.machine.index ? $0.bytesPerSecond : nil } }
    var isLimited: Bool { bytesPerSecond != nil }

    var backlog: UInt64 {
        guard let server = postgres.server, server.phase == .recovery else { return 0 }
        return postgres.files.flushedEnd - min(server.replayed, postgres.files.flushedEnd)
    }

    func follow(upTo end: UInt64, on server: SimServer) {
        guard let bytesPerSecond else {
            return sim.after(sim.random.time(sim.plan.replayLag), on: server.process) { server.replayed = max(server.replayed, end) }
        }
        guard !server.isReplaying, backlog > 0 else { return }
        server.isReplaying = true
        sim.after(seconds(1) / Int64(Self.stepsPerSecond), on: server.process) {
            server.isReplaying = false
            guard postgres.server === server else { return }
            server.replayed += min(backlog, bytesPerSecond / Self.stepsPerSecond)
            follow(upTo: end, on: server)
        }
    }

    /// PostgreSQL is promoted, or starts a WAL receiver, only when it has replayed what it has.
    func isComplete(on server: SimServer) -> Bool {
        guard isLimited, backlog > 0 else { return true }
        follow(upTo: postgres.files.flushedEnd, on: server)
        return false
    }
}
