import ClusterModel

/// When a node must restore a backup or finish archive recovery before its data may be inspected, started or promoted.
enum RecoveryRule {
    /// nil if nothing has to be recovered.
    static func request(_ c: AgentContext) -> RecoveryRequest? {
        guard c.state.cluster != nil, c.guardStatus?.postmasterPID == nil, let facts = c.facts else { return nil }
        let isNew = c.state.lastToken == .never && !c.state.isStandby
        let awaitsPrimary = c.state.barrier != nil && c.state.primary == nil && !c.state.isStandby
        guard !isNew || c.mayInitialise else { return nil }
        switch facts.pendingRecovery {
        case .signalFile, .running: break
        case .backupLabel:
            // A replica gets the rest of the WAL by streaming.
            if c.state.isStandby || c.state.primary.map({ $0.node != c.me && $0.phase == .serving }) ?? false { return nil }
        case nil:
            let isFirst = c.state.barrier?.accepted == c.me || c.state.dataNodes.allSatisfy { $0.name == c.me || $0.isFormerMember }
            guard awaitsPrimary, isFirst, facts.dataDirectory != .present, facts.hasBootstrapMethod == true else { return nil }
        }
        var request: RecoveryRequest = RecoveryRequest(
            restoreCommand: c.localParameters["restore_command"] ?? c.state.postgresParameters?.values["restore_command"],
            systemIdentifier: c.state.systemIdentifier, allowsTarget: isNew || awaitsPrimary)
        request.servedTimelines = c.state.timelines.served
        let consent: (name: String, value: String) = RecoveryConsent.setting(for: c.me, in: c.state)
        if c.state.postgresParameters?.values[consent.name] == consent.value { request.isAccepted = true }
        return request
    }
}

/// An operator's word that a node's restored data may be promoted although they may lack archived WAL. It is kept as a managed setting.
package enum RecoveryConsent {
    /// The value names the cluster, whose ID changes with every restore, so no later restore inherits the consent.
    package static func setting(for node: NodeName, in state: ClusterState) -> (name: String, value: String) {
        ("cluster.accepted_recovery", "\(node) \(state.cluster?.id.short ?? "")")
    }
}

extension [TimelineRecord] {
    /// The timelines that were promoted, each with the position where it begins.
    package var served: [WALPosition] { compactMap { record in record.forkLSN.map { WALPosition(timeline: record.timeline, lsn: $0) } } }
}
