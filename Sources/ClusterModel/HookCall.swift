/// When a program of the operator runs (`hooks.*`). The names are those of Patroni's callbacks.
package enum HookAction: String, Sendable, Hashable, CaseIterable {
    case onStart = "on_start"
    case onStop = "on_stop"
    /// The server has the role that it had.
    case onRestart = "on_restart"
    case onReload = "on_reload"
    case onRoleChange = "on_role_change"
    /// It may refuse.
    case beforePromotion = "before_promotion"
    /// After `initdb`, on a private server. It may refuse.
    case postInit = "post_init"
}

/// The role of a node's PostgreSQL, in Patroni's words.
package enum HookRole: String, Sendable, Hashable {
    case primary, replica
    /// It streams from the cluster that this one follows.
    case standbyLeader = "standby_leader"
}

/// One program to run, with what it is told.
package struct HookCall: Sendable, Hashable {
    package var action: HookAction
    package var role: HookRole
    package var previousRole: HookRole?
    package var timeline: TimelineID?
    /// The primary of the cluster, as this node knows it.
    package var primary: NodeName?
    package var operationID: String?
    package var operationKind: String?
    /// The primary that this operation replaces.
    package var previousPrimary: NodeName?
    /// Of `beforePromotion`: what its answer is about.
    package var token: FencingToken?

    package init(_ action: HookAction, _ role: HookRole, previousRole: HookRole? = nil) {
        self.action = action
        self.role = role
        self.previousRole = previousRole
    }
}
