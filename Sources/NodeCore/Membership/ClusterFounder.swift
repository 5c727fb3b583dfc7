import ClusterModel
import FailoverCore

/// What a leader must have committed before it does anything else: the cluster, the lowest feature level, the cluster it
/// follows, and its own registration.
enum ClusterFounder {
    struct Step {
        var command: ClusterCommand
        var rules: [String] = []
        /// The leader is registered, and only its entry is out of date.
        var isUpdate: Bool = false
    }

    /// - Returns: nil if nothing is missing, or if this node cannot found a cluster.
    static func nextStep(state: ClusterState, identity: NodeIdentity, settings: PolicySettings) -> Step? {
        guard state.cluster != nil else {
            guard let id = identity.clusterID else { return nil }
            let lease: Int64 = settings.leaseMilliseconds ?? LeaseTimes.ofNewCluster.inMilliseconds
            return Step(
                command: .initCluster(id: id, epoch: 1, name: identity.clusterName, leaseMilliseconds: lease, level: identity.programLevel)
            )
        }
        // RA20: every admitted member supports it, so nobody is asked. Safety: the policy assumes this level.
        if state.featureLevel < FeatureLevel.floor { return Step(command: .finalizeUpgrade(level: FeatureLevel.floor), rules: ["RA20"]) }
        // After a rollback, 1.2.0 takes tags and runs scheduled operations only if this is set too.
        if state.cluster?.programs == nil { return Step(command: .requirePrograms(level: FeatureLevel.archiveSettings), rules: ["RA20"]) }
        if let wanted = settings.standbyUpstream, mayFollow(state: state), state.standby?.upstream != wanted {
            return Step(command: .followCluster(wanted), rules: ["D1"])
        }
        if let command = initialParameters(state: state, settings: settings) { return Step(command: command) }
        let own: NodeRecord? = state.nodes[identity.name]
        let isCurrent: Bool =
            own?.memberID == identity.memberID && own?.host == identity.host
            && own?.raftPort == identity.raftPort && own?.postgresPort == identity.postgresPort
        guard !isCurrent else { return nil }
        let record = NodeRecord(
            name: identity.name, memberID: identity.memberID, host: identity.host, raftPort: identity.raftPort,
            postgresPort: identity.postgresPort, kind: identity.kind, tags: identity.tags)
        return Step(command: .registerNode(record), isUpdate: own != nil)
    }

    /// Committed before the first node is registered, so that its server has them from its first start.
    private static func initialParameters(state: ClusterState, settings: PolicySettings) -> ClusterCommand? {
        guard state.nodes.isEmpty, state.postgresParameters == nil, !settings.initialParameters.isEmpty,
            settings.initialParameters.keys.allSatisfy({ state.refusal(ofSetting: $0) == nil })
        else { return nil }
        return .patchPostgresParameters(expectedVersion: 0, set: settings.initialParameters, unset: [])
    }

    /// The configuration file only proposes, and not to a cluster that has or had a primary of its own.
    private static func mayFollow(state: ClusterState) -> Bool {
        guard state.operation == nil, !state.isDemoted else { return false }
        return state.isStandby || (state.standby == nil && state.primary == nil && state.lastToken == .never)
    }
}
