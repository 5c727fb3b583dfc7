import ClusterModel
import FailoverCore

/// SE13: when a replica differs from the primary in a setting that changes results, the primary's value becomes a managed setting.
struct SettingsAligner: Sendable {
    /// Limit: how long a difference must last. The reported values follow a reload within seconds, so right after an operator's change
    /// the primary still reports the old one; a value that is managed already is therefore replaced much later.
    private static let patience: Duration = .seconds(3)
    private static let managedPatience: Duration = .seconds(30)
    private static let retryInterval: Duration = .seconds(300)

    private var pending: (values: [String: String], version: UInt64, dueAt: ClockStamp)?

    mutating func command(state: ClusterState, reports: [NodeName: TimedReport], now: ClockStamp) -> ClusterCommand? {
        let values: [String: String] = Self.valuesToManage(state: state, reports: reports, now: now)
        let version: UInt64 = state.postgresParameters?.version ?? 0
        guard let known = pending, known.values == values, known.version == version else {
            let isManaged: Bool = values.keys.contains { state.postgresParameters?.values[$0] != nil }
            pending = values.isEmpty ? nil : (values, version, now.advanced(by: isManaged ? Self.managedPatience : Self.patience))
            return nil
        }
        guard now.raw >= known.dueAt.raw else { return nil }
        pending?.dueAt = now.advanced(by: Self.retryInterval)
        return .patchPostgresParameters(expectedVersion: version, set: values, unset: [])
    }

    private static func valuesToManage(state: ClusterState, reports: [NodeName: TimedReport], now: ClockStamp) -> [String: String] {
        func current(_ node: NodeName?) -> DataDependencies? {
            guard let timed = node.flatMap({ reports[$0] }), now.since(timed.at) <= .seconds(2),
                timed.report.parametersVersion == state.postgresParameters?.version ?? 0
            else { return nil }
            return timed.report.facts?.readiness?.dependencies
        }
        let serving: NodeName? = state.primary?.phase == .serving ? state.primary?.node : nil
        guard state.operation == nil, state.paused == nil, state.postgresUpgrade?.isRunning != true,
            let reference = current(state.isStandby ? state.standby?.source : serving)
        else { return [:] }
        var values: [String: String] = [:]
        for node in state.dataNodes { values.merge(current(node.name)?.differingSettings(from: reference) ?? [:]) { first, _ in first } }
        return values.filter { name, value in
            state.postgresParameters?.values[name] != value && state.refusal(ofSetting: name) == nil
                && PostgresParameterRules.problem(with: value, of: name) == nil
        }
    }
}
