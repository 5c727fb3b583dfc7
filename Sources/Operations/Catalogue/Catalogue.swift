/// Every operation, in the order in which help and reference list them.
package enum Catalogue {
    package static let all: [any CatalogueOperation.Type] = [
        StatusOperation.self, HealthOperation.self, LeaderOperation.self, VersionOperation.self, WaitOperation.self,
        PeerListOperation.self, PeerAddOperation.self, PeerPromoteOperation.self, PeerRemoveOperation.self,
        PeerShowOperation.self,
        NodeShowOperation.self, NodeDrainOperation.self, NodeUndrainOperation.self, NodeFenceOperation.self,
        NodeUnfenceOperation.self, NodeRestartOperation.self, NodeRestartHoldOperation.self, NodeRestartReleaseOperation.self,
        NodeRejoinOperation.self, NodeReinitOperation.self, NodeTagOperation.self,
        SwitchoverOperation.self, FailoverOperation.self, PauseOperation.self, ResumeOperation.self,
        ReplicationStatusOperation.self, RoutesOperation.self, DirectiveListOperation.self, DirectiveShowOperation.self,
        DirectiveCancelOperation.self, PlanListOperation.self, PlanCancelOperation.self,
        HealthHistoryOperation.self, HistoryOperation.self, StatusHistoryOperation.self,
        RaftStatusOperation.self, RaftTransferOperation.self, RaftSnapshotOperation.self,
        OpListOperation.self, OpShowOperation.self, OpWaitOperation.self, OpCancelOperation.self,
        TopologyOperation.self, ExplainOperation.self, EventsOperation.self,
        LogsOperation.self, MetricsOperation.self,
        ReplicationSlotsOperation.self, SlotDropOperation.self, ConnectionsOperation.self,
        RaftDigestOperation.self, RaftLogOperation.self, PostgresCheckpointOperation.self, ArchiveRepairOperation.self,
        VerifyOperation.self, StandbyPromoteOperation.self,
        StandbyDemoteOperation.self,
        PostgresUpgradeOperation.self, PostgresUpgradeStatusOperation.self, PostgresUpgradeRollbackOperation.self,
        PostgresUpgradeFinalizeOperation.self,
        PgconfigGetOperation.self, PgconfigSetOperation.self, PgconfigUnsetOperation.self, PgconfigDiffOperation.self,
        PgconfigPendingRestartOperation.self, StateExportOperation.self, AuditListOperation.self, AuditVerifyOperation.self,
        VIPStatusOperation.self, VIPReassertOperation.self,
        UpgradeCheckOperation.self, UpgradeFinalizeOperation.self, DoctorOperation.self, ConfigDiffOperation.self,
        ConfigReloadOperation.self,
        TokenCreateOperation.self, TokenListOperation.self, TokenRotateOperation.self, TokenRevokeOperation.self,
        HBAShowOperation.self, HBADiffOperation.self, HBATestOperation.self, HBASetOperation.self, HBAUnsetOperation.self,
        HBARefusalsOperation.self, SecretsRotateOperation.self,
    ]

    package static let operations: [AnyOperation] = all.map { AnyOperation($0) }

    /// What programs of ours ask daemons for; in no command, document or suggestion.
    package static let hidden: [AnyOperation] = [
        AnyOperation(RunLockOperation.self), AnyOperation(RunBeatOperation.self), AnyOperation(RunReleaseOperation.self),
        AnyOperation(RunRecordOperation.self), AnyOperation(RunListOperation.self), AnyOperation(RunOutcomeOperation.self),
        AnyOperation(RunAppendOperation.self), AnyOperation(RunJournalOperation.self),
        AnyOperation(BackupRecordsOperation.self), AnyOperation(BackupOnNodeOperation.self),
        AnyOperation(BackupListDataOperation.self), AnyOperation(BackupListNodesOperation.self),
    ]

    /// The operation with this canonical name; nil when there is none.
    package static func operation(named name: String) -> AnyOperation? {
        byName[name]
    }

    private static let byName = Dictionary(uniqueKeysWithValues: (operations + hidden).map { ($0.definition.name, $0) })

    package static var names: [String] { operations.map(\.definition.name) }
}
