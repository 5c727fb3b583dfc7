import ClusterModel
import HTTPAPI
import Operations
import Synchronization

/// Carries out what another node, or this node's own API, asks of this one daemon.
///
/// Each service is connected once, when the daemon has all its parts; before that a request is answered `unavailable`.
package final class NodeDesk: Sendable {
    /// What the daemon can do for a request; one closure per need, so that the desk knows no adapter.
    struct Services: Sendable {
        var view: @Sendable () async -> ClusterView
        var connections: @Sendable () async -> [ProxySessions]
        var clients: @Sendable () async -> [ProxiedClient]
        var sessionTally: @Sendable (SessionTally.Question) async -> SessionTally?
        var metrics: @Sendable () async -> String
        var logs: @Sendable (LogQuery) -> [LogRecord]
        var memory: @Sendable (MemoryQuery) async -> ClusterMemory?
        var reload: @Sendable () async throws(BastionError) -> ReloadReport
        var takeHold: @Sendable (Double, RequestMetadata) async throws(BastionError) -> ClusterReply
        var restart: @Sendable (Double?) -> Void
        var incarnation: String
        var announceAddress: @Sendable () async throws(BastionError) -> String
        var diagnose: @Sendable ([DiagnosisTopic]) async -> NodeDiagnosis
        var storeBackup: @Sendable ([String]) async throws(BastionError) -> String
        var listBackups: @Sendable (Bool) async throws(BastionError) -> String
        var listDataBackups: @Sendable (Bool) async throws(BastionError) -> DataInventory
        var inspect: @Sendable (Inspection, RequestMetadata) async throws(BastionError) -> InspectionReply
    }

    private let services = Mutex<Services?>(nil)
    private let currentPhase: Mutex<DaemonPhase> = Mutex(.starting)

    var phase: DaemonPhase { currentPhase.withLock { $0 } }

    /// A daemon that is stopping does not become ready.
    func enter(phase: DaemonPhase) { currentPhase.withLock { if $0 != .stopping { $0 = phase } } }

    func connect(_ services: Services) { self.services.withLock { $0 = services } }

    func answer(_ request: NodeRequest, _ metadata: RequestMetadata) async throws(BastionError) -> NodeReply {
        guard let services = services.withLock({ $0 }) else {
            throw BastionError(.unavailable, "the daemon is starting")
        }
        switch request {
        case .view:
            // Limit: the decision record is read on each node from its own state; it would make this answer ten times as long.
            var view = await services.view()
            view.decisions = []
            return .view(view)
        case .inspect(let inspection): return .inspected(try await services.inspect(inspection, metadata))
        case .connections: return .connections(await services.connections())
        case .clients: return .clients(await services.clients())
        case .sessionTally(let question):
            guard let tally = await services.sessionTally(question) else { throw BastionError(.unavailable, "the proxy did not answer") }
            return .sessionTally(tally)
        case .mintToken: return .token(TokenMint.mint())
        case .metrics: return .text(await services.metrics())
        case .logs(let query): return .logs(services.logs(query))
        case .memory(let query):
            guard let memory = await services.memory(query) else { throw BastionError(.unavailable, "the daemon is starting") }
            return .memory(memory)
        case .reload: return .reloaded(try await services.reload())
        case .takeHold(let seconds): return .changed(try await services.takeHold(seconds, metadata))
        case .restartDaemon(let seconds):
            enter(phase: .stopping)
            services.restart(seconds)
            return .done("the daemon exits, and its supervisor restarts it")
        case .incarnation: return .text(services.incarnation)
        case .announceAddress: return .done(try await services.announceAddress())
        case .storeBackup(let options): return .text(try await services.storeBackup(options))
        case .listBackups(let includesAll): return .text(try await services.listBackups(includesAll))
        case .listDataBackups(let rereads): return .dataBackups(try await services.listDataBackups(rereads))
        case .diagnose(let topics): return .diagnosis(await services.diagnose(topics))
        }
    }
}
