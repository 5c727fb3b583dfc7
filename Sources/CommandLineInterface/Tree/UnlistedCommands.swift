/// Released commands whose question another command answers too. They work as before and have their own `--help`, but the lists of
/// commands, the manual and the completions leave them out.
enum UnlistedCommands {
    static let names: Set<String> = [
        // `status` and `node show`
        "leader", "topology", "peer.show",
        // `status --history`, `health` and `logs`
        "status-history", "health-history",
        // `events`
        "audit.list",
        // `op list`, `op show` and `op cancel`
        "directive.list", "directive.show", "directive.cancel",
    ]
}
