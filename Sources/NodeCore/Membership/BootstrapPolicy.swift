import ClusterModel

/// K06: whether a node without Raft state may bootstrap a new cluster. `raft.bootstrap` stays in the configuration file for good, so
/// on a node that has been a member the setting alone is not enough.
package struct BootstrapPolicy: Sendable {
    /// The operator's last action on this node since its daemon started.
    package enum OperatorAction: String, Sendable, CaseIterable {
        /// `config init --bootstrap`
        case configured
        /// `systemctl stop`, as opposed to a crash or a shutdown of the machine.
        case stopped
        /// `node reset`
        case reset
        /// `node reset --bootstrap`
        case forced
    }

    package var lastAction: OperatorAction?
    /// `config init --bootstrap` wrote the configuration, so a first start finds the action `configured`.
    package var expectsConfiguredAction: Bool = false
    /// `raft.bootstrap` was false when this node last ran as a member.
    package var wasSettingTurnedOn: Bool = false
    package var isRaftDirectoryEmpty: Bool = true
    /// The state directory says that this node has been a member.
    package var hasMembershipRecord: Bool = false
    /// The other members, as the state directory or PGDATA records them.
    package var formerMembers: [String] = []
    /// PGDATA is empty, and `postgresql.bootstrap.method` is set.
    package var restoresBackup: Bool = false

    package init() {}

    /// The guide's procedures stop the daemon and set `raft.bootstrap` before they empty or replace the Raft directory.
    package var followsRecoveryProcedure: Bool { lastAction == .stopped || wasSettingTurnedOn }

    /// Why the node must not bootstrap even if no member answers; nil if it may.
    package var refusal: String? {
        if lastAction == .forced || (lastAction == .reset && restoresBackup) { return nil }
        if isRaftDirectoryEmpty, followsRecoveryProcedure { return nil }
        if !formerMembers.isEmpty { return "this node was in a cluster with \(formerMembers.joined(separator: ", "))" }
        guard expectsConfiguredAction, lastAction != .configured, !hasMembershipRecord else { return nil }
        return "this configuration was used before, and the state directory is gone"
    }
}
