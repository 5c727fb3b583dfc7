import ClusterModel

/// D8: with `watchdog.mode: required` a node that has no working device is no candidate.
extension AgentContext {
    var unfitToLead: String? {
        guard requiresWatchdog, let status = guardStatus else { return nil }
        guard let watchdog = status.watchdog else {
            return "D8: a watchdog is required, and this node's guard is too old to support one"
        }
        let lease = state.leases.usualMilliseconds ?? state.leases.durationMilliseconds
        return watchdog.objection(lease: .milliseconds(lease)).map { "D8: a watchdog is required: \($0)" }
    }
}
