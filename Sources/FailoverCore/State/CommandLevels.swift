import ClusterModel

extension ClusterState {
    /// RA20: the one committed feature level. Every member must support it, and no command of a higher level is proposed.
    package var featureLevel: UInt32 {
        max(cluster?.features ?? FeatureLevel.first, cluster?.programs ?? FeatureLevel.first, cluster?.finalizedLevel ?? FeatureLevel.first)
    }
}

extension ClusterCommand {
    /// The feature level that must be committed before this command is proposed. There is no default, so a new case must name its level.
    package var requiredLevel: UInt32 {
        switch self {
        case .initCluster, .registerNode, .removeNode, .setSystemIdentifier, .setStanding, .setDrained, .fenceNode, .proveFence,
            .unfenceNode, .startOperation, .advanceOperation, .cancelOperation, .finishOperation, .recordRelease, .assignPrimary,
            .recordPromotion, .abandonAssignment, .setLeaseTerms, .settleLeaseWait, .setLeaseMode, .setHold, .clearHold, .releaseHold,
            .beginSyncChange, .settleSync, .setSyncPolicy, .pause, .resume, .publishDirective, .cancelDirective, .completeDirective,
            .appendDecision, .patchPostgresParameters, .createToken, .rotateToken, .revokeToken, .followCluster, .setStandbySource,
            .recordBackup, .claimBackup, .acquireLock, .beatLock, .releaseLock, .recordRun, .digestMark, .clearBarrier, .acceptPrimary:
            FeatureLevel.first
        // These raise the level, so they depend on what every member reports instead.
        case .raiseFeatures, .requirePrograms, .finalizeUpgrade: FeatureLevel.first
        case .setAuthority, .encryptReplication: FeatureLevel.proof
        case .setFileTags, .tagNode, .addPlan, .notePlan: FeatureLevel.plans
        case .appendJournal: FeatureLevel.journals
        case .setAccessRules, .enforceAccessRules, .beginRotation, .finishRotation: FeatureLevel.accessRules
        case .upgradePostgres: FeatureLevel.postgresUpgrade
        }
    }
}
