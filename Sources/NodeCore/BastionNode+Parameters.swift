import ClusterModel
import FailoverCore

/// Managed settings of PostgreSQL: the request, and what a server still needs a restart for.
extension BastionNode {
    mutating func patchParameters(
        _ version: UInt64?, set: [String: String], unset: [String], _ id: UInt64, _ m: RequestMetadata
    ) {
        let present = state.postgresParameters?.values ?? [:]
        let young = PostgresParameterRules.archiving.union([PostgresParameterRules.walLevel])
        if !state.knowsPlans, let name = young.filter({ set[$0] != nil || unset.contains($0) }).min() {
            return refuse(id, olderMember("pgconfig.allowed", "does not manage \"\(name)\""))
        }
        let changes = set.contains { present[$0.key] != $0.value } || unset.contains { present[$0] != nil }
        guard changes else {
            return effects.append(.reply(id: id, .success(ClusterReply(alreadySo: true, summary: "the settings are so already"))))
        }
        if let refusal = PostgresParameterRules.refusal(set: Set(set.keys), unset: Set(unset), overrides: Set(m.overrides)) {
            return refuse(id, refusal)
        }
        let now = { (name: String) in present[name] ?? "not managed" }
        review.steps =
            set.sorted { $0.key < $1.key }.map { "\($0.key): \(now($0.key)) -> \($0.value)" }
            + unset.sorted().map { "\($0): \(now($0)) -> not managed" } + ["reload every node's PostgreSQL"]
        propose(
            .patchPostgresParameters(expectedVersion: version, set: set, unset: unset), actor: m.actor,
            requestID: m.idempotencyKey, trace: m.requestID,
            reply: .init(id: id, success: ClusterReply(summary: "the settings are changed", leader: identity.name)))
    }

    /// Settings of the files that wait for a restart, and those of the command line whose wanted value differs.
    func pendingRestart(_ server: ServerFacts?, isPrimary: Bool) -> [String] {
        guard let server else { return [] }
        var names = Set(server.pendingRestartSettings ?? [])
        let primary = state.primary.flatMap { reports[$0.node]?.report.facts?.server?.commandLineValues } ?? [:]
        let record = state.postgresParameters
        // The operator's own values count as long as the cluster has none.
        for name in PostgresParameterRules.commandLine {
            // One that is not managed any more goes back to what the node itself starts with.
            let managed = record?.values[name].flatMap { PostgresParameterRules.number($0, of: name) }
            guard let wanted = managed ?? server.commandLineWanted?[name], let running = server.commandLineValues?[name] else { continue }
            // D58: a replica keeps what its primary still runs with. Where that is not known, its WAL may have raised an own value.
            let unknown: Int = managed == nil ? running : 0
            let least = isPrimary || !PostgresParameterRules.replicaMinimum.contains(name) ? 0 : primary[name] ?? unknown
            if running != max(wanted, least) { names.insert(name) }
        }
        return names.sorted()
    }

    /// D58: settings that are to be smaller on the primary than it runs with.
    var loweredSettings: Set<String> {
        guard let server = state.primary.flatMap({ fresh($0.node)?.facts?.server }) else { return [] }
        let values: [String: String] = state.postgresParameters?.values ?? [:]
        return Set(
            PostgresParameterRules.replicaMinimum.filter { name in
                let wanted = values[name].flatMap { PostgresParameterRules.number($0, of: name) } ?? server.commandLineWanted?[name]
                guard let wanted, let running = server.commandLineValues?[name] else { return false }
                return wanted < running
            })
    }

    /// What would keep a node from being promoted.
    func forecast(_ view: inout NodeView, _ node: NodeRecord, _ now: ClockStamp) {
        guard state.primary?.node != node.name || state.primary?.phase != .serving else { return }
        let timed = reports[node.name]
        func isFresh(_ timed: TimedReport?) -> Bool { timed.map { now.since($0.at) <= .seconds(2) } ?? false }
        let primary = state.primary.flatMap { reports[$0.node] }
        view.promotableReasons = CandidateForecast.objections(
            to: node, state, report: timed?.report, isFresh: isFresh(timed),
            primaryAnswers: isFresh(primary) && primary?.report.facts?.server != nil)
        view.promotable = view.promotableReasons.isEmpty
        view.promotableReason = view.promotableReasons.first
    }
}
