import ClusterModel

extension ClusterState {
    /// RA20: the one committed feature level. Every member must support it, and no command of a higher level is proposed.
    package var featureLevel: UInt32 {
        max(cluster?.features ?? FeatureLevel.first, cluster?.programs ?? FeatureLevel.first, cluster?.finalizedLevel ?? FeatureLevel.first)
    }

    /// RA22: members of version 1.2.0 take no plain connections either, so the log may carry secrets.
    package var requiresProof: Bool { cluster?.features ?? FeatureLevel.first >= FeatureLevel.proof }
}

extension ClusterCommand {
    /// The feature level that must be committed before this command is proposed. There is no default, so a new case must name its level.
    package var requiredLevel: UInt32 {
        switch self {
        case .initCluster, .registerNode, .removeNode, .setSystemIdentifier, .setStanding, .setDrained, .fenceNode, .proveFence,
            .unfenceNode, .startOperation, .advanceOperation, .cancelOperation, .finishOperation, .recordRelease, .assignPrimary,
            .recordPromotion, .abandonAssignment, .setLeaseTerms, .settleLeaseWait, .setLeaseMode, .setHold, .clearHold, .releaseHold,
            .beginSyncChange, .settleSync, .pause, .resume, .publishDirective, .cancelDirective, .completeDirective,
            .appendDecision, .patchPostgresParameters, .createToken, .rotateToken, .revokeToken, .followCluster, .setStandbySource,
            .recordBackup, .claimBackup, .acquireLock, .beatLock, .releaseLock, .recordRun, .digestMark, .clearBarrier, .acceptPrimary,
            .raiseFeatures, .requirePrograms, .finalizeUpgrade, .setAuthority, .encryptReplication, .addPlan, .notePlan, .setFileTags,
            .tagNode, .setSyncPolicy, .appendJournal, .setAccessRules, .enforceAccessRules, .beginRotation, .finishRotation,
            .upgradePostgres, .demoteCluster, .setSite, .setSitePolicy:
            FeatureLevel.floor
        }
    }
}
