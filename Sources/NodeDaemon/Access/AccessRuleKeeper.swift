import ClusterModel
import NodeCore
import PostgresControl
import Synchronization

/// Keeps this node's `pg_hba.conf` as the cluster state and the operator's edits require. The primary's rules become the
/// cluster's first ones, and so does each hand edit that it has loaded.
final class AccessRuleKeeper: Sendable {
    /// What the files depend on. The members are kept by `PostgresLink.admit`.
    private struct Occasion: Sendable, Equatable {
        var hasOldProxy: Bool?
        var rules: AccessRulesRecord?
        /// It changes when a hand edit is loaded.
        var local: AccessUpdate.Server?
        var suppliesRules: Bool
        var suppliesFirstRules: Bool
    }

    private let gateway: DaemonGateway
    private let postgres: PostgresLink?
    private let log: @Sendable (NodeEvent) -> Void
    private let reconciler: Reconciler = Reconciler(idleInterval: .seconds(60))
    private let wanted: Mutex<Occasion?> = Mutex(nil)
    private let done: Mutex<Occasion?> = Mutex(nil)

    package init(gateway: DaemonGateway, postgres: PostgresLink?, log: @escaping @Sendable (NodeEvent) -> Void) {
        self.gateway = gateway
        self.postgres = postgres
        self.log = log
    }

    func start() {
        guard postgres != nil else { return }
        reconciler.start { () async throws(BastionError) in
            try await self.keep()
        } onFailure: { [log] error in
            // A server that is starting or stopping, or a cluster without a Raft leader, is reported elsewhere.
            let level: NodeEvent.Level = [.unavailable, .noLeader].contains(error.code) ? .debug : .error
            log(NodeEvent(level, "postgres.access_rules", "could not apply the access rules", ["error": error.message]))
        }
    }

    func stop() { reconciler.stop() }

    func apply(_ update: AccessUpdate) {
        guard update.isCurrent else { return }
        let next: Occasion = Occasion(
            hasOldProxy: update.hasOldProxy, rules: update.rules, local: update.server(named: gateway.me),
            suppliesRules: update.suppliesRules, suppliesFirstRules: update.suppliesFirstRules)
        guard wanted.withLock({ exchange(&$0, with: next) }) != next else { return }
        reconciler.request()
    }

    /// Returns when the server has loaded at least this version, so that the next command and the next login see it.
    func waitUntilApplied(version: UInt64) async throws(BastionError) {
        guard let postgres else { return }
        try await reconciler.wait(for: "applying the access rules") {
            done.withLock { $0.map { $0.rules?.version ?? 0 >= version } ?? false }
        }
        _ = await postgres.server.facts()
        postgres.poke()
    }

    private func keep() async throws(BastionError) {
        guard let postgres, let occasion = wanted.withLock({ $0 }) else { return }
        let order: AccessOrder = AccessOrder(rules: occasion.rules, hasOldProxy: occasion.hasOldProxy)
        if occasion != done.withLock({ $0 }) {
            defer { postgres.poke() }
            try await postgres.server.access.keep(order)
            if occasion.suppliesFirstRules, done.withLock({ $0?.suppliesFirstRules }) != true {
                try await submit(try await postgres.server.access.firstRules(), replacing: 0, reason: "the rules of \(gateway.me)")
            }
            done.withLock { $0 = occasion }
        }
        // After a refusal, such as by a run's lock, the reconciler comes here again.
        guard occasion.suppliesRules, occasion == wanted.withLock({ $0 }), let version = occasion.rules?.version,
            let text = try postgres.server.access.loadedEdit(of: order)
        else { return }
        try await submit(text, replacing: version, reason: "a hand edit on \(gateway.me)")
    }

    private func submit(_ text: AccessText, replacing version: UInt64, reason: String) async throws(BastionError) {
        guard let id = RequestID("hba-\(UInt32.random(in: 1 ... .max))") else { return }
        let metadata: RequestMetadata = RequestMetadata(requestID: id, actor: DecisionRecord.policy, reason: reason)
        _ = try await gateway.submit(.setAccessRules(text, expectedVersion: version), metadata: metadata, forward: true)
    }
}
