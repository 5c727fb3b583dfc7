/// What all members of a cluster must be able to read and do (RA20). A program of a lower level cannot be a member any more.
package enum FeatureLevel {
    /// The level of version 1.2.0. No program below it is admitted, and a Raft leader commits it before it decides anything.
    package static let floor: UInt32 = 5
    /// Of this program. Above `floor`, a level ends the rollback window, so it needs `upgrade finalize`.
    package static let supported: UInt32 = 5

    // Stored logs begin at these levels, and must replay to the state that the releases had.

    package static let first: UInt32 = 1
    /// Members prove a common secret to each other, and nobody is let in without (RA22).
    package static let proof: UInt32 = 2
    /// `wal_level` and the archive's commands can be managed.
    package static let archiveSettings: UInt32 = 3
    /// A new cluster enforces its access rules.
    package static let accessRules: UInt32 = 4
    /// Managed settings are judged by `SettingScope`, not by their spelling.
    package static let settingScopes: UInt32 = 4
    /// Abandoned promotions do not push the timelines that served out of the state.
    package static let keptTimelines: UInt32 = 4
    /// A promotion may skip the timeline numbers that the WAL archive already has.
    package static let archivedTimelines: UInt32 = 5
    /// Why a failover was started and why a node was removed are fields of the state.
    package static let recordedCauses: UInt32 = 5
}
