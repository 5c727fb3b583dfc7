/// What the reference says of each error code: `pgbastion-errors(7)` and `docs/reference/errors.md`.
extension ErrorCode {
    /// A full sentence or two.
    package var meaning: String {
        switch self {
        case .failed: "The command failed. Nothing was changed, or all changes were rolled back."
        case .preconditionFailed: "A check failed. Nothing was changed."
        case .notLeader: "The node is not the Raft leader, and --no-forward was given."
        case .nodeRunning: "The command needs the node's daemon to be stopped."
        case .foreignState: "The other node holds the state of another cluster."
        case .onlyVoter: "The member is the only voter: without it there would be no cluster."
        case .removed: "This node was removed from the cluster; it cannot rejoin with its old state."
        case .notConfirmed: "The question was not answered with y, or the name typed was wrong. Nothing was sent."
        case .unauthenticated: "No API token was given, or none could be read."
        case .forbidden: "The API token was rejected, or its role does not allow this."
        case .rateLimited: "Too many requests from this address."
        case .unavailable: "No daemon could be reached, or it cannot answer now."
        case .noLeader: "The cluster has no Raft leader, because it has no quorum."
        case .busy: "The node is overloaded."
        case .timeout: "The command timed out. An accepted operation continues, and its outcome is unknown."
        case .incomplete: "The point of no return was passed, and a later step failed. The cluster was changed."
        case .locked: "Another operation, runbook or repository user holds the lock; the message says which."
        case .integrity: "A checksum, digest or identity does not match."
        case .corrupt: "Stored data is damaged."
        case .notFound: "There is no node, backup, operation, directive or context of that name."
        case .usage: "The arguments are invalid, or a confirmation is needed and there is no terminal."
        case .invalidRequest: "The request has a field that is unknown, missing or of the wrong type."
        case .methodNotAllowed: "The route does not support this HTTP method."
        case .tooLarge: "The request body is larger than 1 MiB."
        case .invalidData: "An input file, such as a runbook, a backup or a state document, is not valid."
        case .internal: "A defect in pgbastion."
        case .io: "A file could not be read, written or made durable; the disk may be full."
        case .invalidConfiguration: "The configuration file is not valid."
        case .interrupted: "Ctrl-C. An accepted operation continues in the cluster."
        case .terminated: "SIGTERM. An accepted operation continues in the cluster."
        }
    }

    /// What to do, as full sentences; commands in backquotes.
    package var remedy: String {
        switch self {
        case .failed: "Read the detail lines; `pgbastion op list` shows what was tried."
        case .preconditionFailed:
            "The detail lines show each failed check with its actual and expected value. Fix the cause, or skip a check that can be "
                + "overridden with `--override CHECK`."
        case .notLeader: "Omit --no-forward, or ask the Raft leader, which `pgbastion status` shows."
        case .nodeRunning: "Stop the daemon of this node first: `systemctl stop pgbastion`."
        case .foreignState: "If that state is no longer needed, run `pgbastion node reset` on that node, then try again."
        case .onlyVoter: "Add another member first with `pgbastion peer add`."
        case .removed: "Run `pgbastion node reset` there, start it, and add it again with `pgbastion peer add`."
        case .notConfirmed: "Run it again and confirm, or preview it with --dry-run."
        case .unauthenticated: "Give the token of `api.auth_token` with --token-file, or use the unix socket on a member."
        case .forbidden: "The message names where the token came from: give the right one, or one with a higher role."
        case .rateLimited: "Wait for the time in the Retry-After header; the unix socket has no such limit."
        case .unavailable: "The detail lines list the addresses that were tried. Check `systemctl status pgbastion`."
        case .noLeader: "See `pgbastion raft status` and `pgbastion peer list`; start members that are down."
        case .busy: "Try again in a moment."
        case .timeout: "Follow it with `pgbastion op wait ID`, or increase --timeout."
        case .incomplete: "The detail lines say what is left to do; `pgbastion op show ID` has every phase."
        case .locked: "Wait for it with `pgbastion op wait ID`, then try again."
        case .integrity: "Do not use the data. Compare with another copy or another node."
        case .corrupt: "Use another copy of the data; for a member, `pgbastion node reset` and add it again."
        case .notFound: "The hint suggests a similar name; the list commands print all names."
        case .usage: "The message says what is wrong; `--help` after the command explains all options."
        case .invalidRequest: "The message names the field; the hint has the nearest known one."
        case .methodNotAllowed: "The Allow header lists the methods."
        case .tooLarge: "Send less."
        case .invalidData: "The message gives the position and the reason; correct the file."
        case .internal: "Report it with the message, the version and the log around the request id."
        case .io: "Check free space and permissions of the path in the message."
        case .invalidConfiguration: "Run `pgbastion config validate`: it lists all errors with line and column."
        case .interrupted, .terminated: "Find it with `pgbastion op list`, follow it with `pgbastion op wait ID`."
        }
    }
}
