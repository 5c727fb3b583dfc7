import ClusterModel

extension ClusterState {
    /// RA20: the one committed feature level. Every member must support it, and no command of a higher level is proposed.
    package var featureLevel: UInt32 {
        max(cluster?.features ?? FeatureLevel.first, cluster?.programs ?? FeatureLevel.first, cluster?.finalizedLevel ?? FeatureLevel.first)
    }
}

extension FeatureLevel {
    /// The level that a change of tags needs.
    package static func required(toSet values: NodeTagValues, removing removed: [NodeTag]) -> UInt32 {
        values.nostream != nil || removed.contains(.nostream) ? nostream : plans
    }
}

extension ClusterCommand {
    /// The feature level that an existing cluster has at least once this command is applied.
    package var establishedLevel: UInt32 {
        switch self {
        case .raiseFeatures(let level), .requirePrograms(let level), .finalizeUpgrade(let level): level
        default: FeatureLevel.first
        }
    }

    /// The feature level that must be committed before this command is proposed. There is no default, so a new case must name its level.
    package var requiredLevel: UInt32 {
        switch self {
        case .startOperation(let record) where record.kind == .standbyDemote: FeatureLevel.demotion
        case .demoteCluster: FeatureLevel.demotion
        case .initCluster, .registerNode, .removeNode, .setSystemIdentifier, .setStanding, .setDrained, .fenceNode, .proveFence,
            .unfenceNode, .startOperation, .advanceOperation, .cancelOperation, .finishOperation, .recordRelease, .assignPrimary,
            .recordPromotion, .abandonAssignment, .setLeaseTerms, .settleLeaseWait, .setLeaseMode, .setHold, .clearHold, .releaseHold,
            .beginSyncChange, .settleSync, .pause, .resume, .publishDirective, .cancelDirective, .completeDirective,
            .appendDecision, .patchPostgresParameters, .createToken, .rotateToken, .revokeToken, .followCluster, .setStandbySource,
            .recordBackup, .claimBackup, .acquireLock, .beatLock, .releaseLock, .recordRun, .digestMark, .clearBarrier, .acceptPrimary:
            FeatureLevel.first
        // These raise the level, so they depend on what every member reports instead.
        case .raiseFeatures, .requirePrograms, .finalizeUpgrade: FeatureLevel.first
        case .setAuthority, .encryptReplication: FeatureLevel.proof
        case .addPlan, .notePlan: FeatureLevel.plans
        case .setFileTags(_, _, let values): FeatureLevel.required(toSet: values, removing: [])
        case .tagNode(_, _, let values, let removed): FeatureLevel.required(toSet: values, removing: removed)
        case .setSyncPolicy(_, let wanted): wanted > 1 ? FeatureLevel.synchronousNodeCount : FeatureLevel.first
        case .appendJournal: FeatureLevel.journals
        case .setAccessRules, .enforceAccessRules, .beginRotation, .finishRotation: FeatureLevel.accessRules
        case .upgradePostgres: FeatureLevel.postgresUpgrade
        case .setSite, .setSitePolicy: FeatureLevel.sites
        }
    }
}
