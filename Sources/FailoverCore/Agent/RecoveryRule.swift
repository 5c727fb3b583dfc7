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
        return RecoveryRequest(
            restoreCommand: c.localParameters["restore_command"] ?? c.state.postgresParameters?.values["restore_command"],
            systemIdentifier: c.state.systemIdentifier, allowsTarget: isNew || awaitsPrimary)
    }
}
