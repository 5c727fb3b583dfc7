import ClusterModel
import FailoverCore

/// A primary's fast shutdown that takes time: its backends exit one by one, and a consumer that never confirms delays the checkpoint.
/// Checks SW1: neither costs a replica its stream.
final class SimShutdown {
    static let consumerPID: Int32 = 1
    private static let backendPID: Int32 = 2
    private static let backendCount: Int = 10

    private unowned let postgres: SimPostgres
    private unowned let server: SimServer
    private var backends: Int = 0
    private var hasConsumer: Bool

    init(postgres: SimPostgres, server: SimServer) {
        self.postgres = postgres
        self.server = server
        hasConsumer = postgres.sim.plan.hasStuckConsumer
    }

    /// The consumer's row in a primary's `pg_stat_replication`, if there is one.
    static func consumerRows(plan: SimPlan) -> [StreamingReplica] {
        var row: StreamingReplica = StreamingReplica(applicationName: "capture", state: "streaming", syncState: "async")
        row.sender = WALSenderFacts(pid: consumerPID, slot: "stuck", isLogical: true)
        return plan.hasStuckConsumer ? [row] : []
    }

    func begin() {
        guard let range: ClosedRange<Double> = postgres.sim.plan.backendExitTime else { return checkpointIfFree() }
        backends = Self.backendCount
        exitBackend(after: postgres.sim.random.time(range) / Int64(Self.backendCount))
    }

    /// nil while the server is frozen, because no signal has an effect then.
    var survey: ShutdownSurvey? {
        guard server.postmasterIsAlive, !server.process.isFrozen else { return nil }
        let isWritten: Bool = postgres.files.state == .shutDown
        let streams: [SimStream] = server.downstreams.filter { !isWritten || $0.confirmed < postgres.files.flushedEnd }
        let connections: [Int32] = streams.map(\.pid) + (hasConsumer ? [Self.consumerPID] : [])
        var survey: ShutdownSurvey = ShutdownSurvey(childCount: backends + connections.count)
        (survey.backends, survey.connections) = (backends > 0 ? [Self.backendPID] : [], connections)
        if !isWritten, backends == 0, !hasConsumer { survey.checkpointer = .writing }
        return survey
    }

    /// SIGTERM, which does not hurry a backend that is exiting already.
    func terminate(pids: [Int32], isConsumerKnown: Bool) {
        for stream in server.downstreams where pids.contains(stream.pid) {
            if backends > 0 || (hasConsumer && isConsumerKnown) {
                postgres.sim.violate("SW1", "\(postgres.machine.name) ends its WAL sender for \(stream.downstream.machine.name) needlessly")
            }
            postgres.close(stream)
        }
        guard hasConsumer, pids.contains(Self.consumerPID) else { return }
        postgres.sim.mark("stuck consumer disconnected")
        hasConsumer = false
        checkpointIfFree()
    }

    /// The events of a server that has ended are dropped.
    private func exitBackend(after interval: Int64) {
        postgres.sim.after(interval, on: server.process) { [self] in
            backends -= 1
            guard backends == 0 else { return exitBackend(after: interval) }
            postgres.sim.mark("slow shutdown")
            checkpointIfFree()
        }
    }

    private func checkpointIfFree() {
        if backends == 0, !hasConsumer { postgres.writeShutdownCheckpoint(server, wasPrimary: true) }
    }
}
