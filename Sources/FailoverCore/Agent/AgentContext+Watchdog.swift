import ClusterModel

/// D8: with `watchdog.mode: required` a node that has no working device is no candidate. D46: nor is one that would silently not archive.
/// DE12: or that applications cannot log in to.
extension AgentContext {
    var unfitToLead: String? {
        if refusesLogins { return "DE12: it refuses new sessions" }
        if state.lastToken == .never, facts?.awaitsArchiveChoice == true, localParameters["archive_mode"] == nil,
            state.postgresParameters?.values["archive_mode"] == nil
        {
            return "D46: its data come from a backup, and archive_mode has not been set for the new cluster"
        }
        guard requiresWatchdog, let status = guardStatus else { return nil }
        guard let watchdog = status.watchdog else {
            return "D8: a watchdog is required, and this node's guard is too old to support one"
        }
        let lease = state.leases.usualMilliseconds ?? state.leases.durationMilliseconds
        return watchdog.objection(lease: .milliseconds(lease)).map { "D8: a watchdog is required: \($0)" }
    }
}
