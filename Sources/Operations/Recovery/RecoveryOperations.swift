import ClusterModel

/// The operations that replace the Raft directory of a stopped daemon or make a node's configuration: carried out on the machine
/// where they are typed, as commands and as steps of runbooks.
package enum RecoveryOperations {
    /// As commands.
    package static let commands = [restore, raftRecover, nodeReset, configInit] + ArchiveOperations.commands

    /// As steps of runbooks: what an option of `restore` does is an operation of its own.
    package static let steps = [restoreBootstrap, restoreUndo, raftRecover, nodeReset, configInit] + ArchiveOperations.commands

    /// Fields of `data` that steps may use; some are there only with some arguments.
    package static func outputs(of name: String) -> [String] {
        let made = ["archive", "cluster_id", "epoch", "moved_to", "next", "node", "paused", "voters"]
        return switch name {
        case restoreBootstrap.name: made
        case restoreUndo.name: ["moved_to", "restored_from"]
        case raftRecover.name: ["apply_on", "commands", "drop_voters", "newest_data", "nodes", "quorum_lost"] + made
        case nodeReset.name: ["moved_to", "node", "purged"]
        case configInit.name: ["next", "path", "token_file"]
        case ArchiveOperations.push.name: ["archived", "data_dir", "left", "lsn", "timeline", "verified"]
        case ArchiveOperations.setAside.name: ["moved_to"]
        default: []
        }
    }

    package static let restoreBootstrap: OperationDefinition = restore.mode(
        "bootstrap", taking: restore.parameters.map(\.name).filter { !restore.command.modes.contains($0) })

    private static let kit: ParameterDefinition = ParameterDefinition(
        name: "kit", kind: .text, help: "file with the recovery kit, or - for standard input", example: "main.kit")

    package static let restoreUndo = restore.mode("undo", taking: [])

    package static let restore = OperationDefinition.local(
        "restore", "restore the cluster state, or a whole node, from a backup",
        discussion: """
            ARCHIVE is an id, a path, a URL, `latest`, `latest-verified` (the newest that passes verification now), @TIME (the
            newest one from that time or before), or - for standard input. --bootstrap makes a new, paused cluster of this node
            alone from the saved state, and keeps the old Raft directory beside the new one. It also recreates what this machine
            lacks: the configuration file, an API token, site runbooks and, if the data directory is empty, the PostgreSQL data.
            It overwrites no file and no data. --undo reverses it, until the first start. --kit takes the locations, keys
            and credentials from a recovery kit, and installs them; ARCHIVE is then `latest` by default.
            """,
        parameters: [
            ParameterDefinition(
                name: "archive", kind: .text, help: "backup: id, path, URL, latest, latest-verified, @TIME or -", position: 0,
                example: "latest"),
            BackupOperations.directory, BackupOperations.identity, kit,
            ParameterDefinition(
                name: "bootstrap", kind: .flag, help: "bootstrap a cluster of this node with the saved state; the daemon is stopped",
                raisesRiskTo: .destructive),
            ParameterDefinition(name: "to", kind: .text, help: "only unpack, into a new or empty directory", example: "/tmp/look"),
            ParameterDefinition(
                name: "section", kind: .choice, help: "restore only this part, into the running cluster", choices: ["pgconfig"],
                raisesRiskTo: .disruptive),
            ParameterDefinition(
                name: "undo", kind: .flag, help: "undo the last restore", raisesRiskTo: .destructive),
            ParameterDefinition(name: "as_new_node", kind: .flag, help: "allow a node name that is not a member in the backup"),
            ParameterDefinition(name: "assume_dead", kind: .flag, help: "proceed even if members are reachable"),
            ParameterDefinition(name: "override", kind: .textList, help: "skip this check", example: "unsealed"),
            ParameterDefinition(name: "node", kind: .text, help: "the member to restore; refused if the configuration file names another"),
            ParameterDefinition(name: "address", kind: .text, help: "node.address for a new configuration file", example: "10.0.2.1"),
            ParameterDefinition(
                name: "set", kind: .textList, help: "KEY=VALUE for a new configuration file; an empty value omits the key",
                example: "vip.interface=ens3"),
            ParameterDefinition(name: "token_file", kind: .text, help: "file with the API token to use instead of a new one"),
            ParameterDefinition(name: "no_data", kind: .flag, help: "do not restore the PostgreSQL data"),
        ] + RestoreInput.dataParameters,
        examples: [
            "pgbastion restore --bootstrap --kit main.kit",
            "pgbastion restore latest --bootstrap --dry-run", "pgbastion restore latest --bootstrap",
            "pgbastion restore @2026-02-15T02:00:00Z --bootstrap --confirm prod", "pgbastion restore latest --to /tmp/look",
            "pgbastion restore latest --dir /mnt/offsite --bootstrap --target time=2026-02-17T02:00:00Z", "pgbastion restore --undo",
        ],
        risk: .reads,
        checks: [
            "node_running", "cluster_name_mismatch", "node_unknown", "cluster_alive", "member_running", "member_unclear", "already_started",
            "unsealed*", "unauthenticated*", "no_method", "data_exists", "target_unclear", "postgres_missing",
        ],
        errorCodes: [
            .preconditionFailed, .nodeRunning, .notConfirmed, .locked, .integrity, .notFound, .invalidData, .io, .invalidConfiguration,
        ], modes: ["bootstrap", "to", "section", "undo"])

    package static let raftRecover = OperationDefinition.local(
        "raft.recover", "recover from one survivor after a permanent loss of quorum",
        discussion: """
            Without options, prints a recovery report: this stopped node's state, whether the other voters respond, and which
            survivors have the newest cluster state and the newest PostgreSQL data. Run it on each survivor with -o json, and pass
            the files with --with. --apply bootstraps a paused cluster of this node alone, with a new cluster id and the next
            epoch, and keeps the old Raft directory. --undo reverses that, until the first start.
            """,
        parameters: [
            ParameterDefinition(name: "plan", kind: .flag, help: "only look (the default)"),
            ParameterDefinition(
                name: "apply", kind: .flag, help: "bootstrap a cluster of this node with its state; the daemon is stopped",
                raisesRiskTo: .destructive),
            ParameterDefinition(name: "undo", kind: .flag, help: "undo the last recovery", raisesRiskTo: .destructive),
            ParameterDefinition(
                name: "with", kind: .textList, help: "what this command printed on another survivor with -o json; may be repeated",
                example: "node2.json"),
            ParameterDefinition(name: "override", kind: .textList, help: "proceed even if this check fails", example: "not_most_advanced"),
        ],
        examples: [
            "pgbastion raft recover", "pgbastion raft recover -o json > node2.json", "pgbastion raft recover --with node2.json",
            "pgbastion raft recover --apply --with node2.json", "pgbastion raft recover --undo",
        ],
        risk: .reads,
        checks: [
            "node_running", "quorum_exists", "member_running", "member_unclear*", "cluster_mismatch", "not_most_advanced*", "empty_state",
            "already_started",
        ],
        errorCodes: [
            .preconditionFailed, .nodeRunning, .notConfirmed, .locked, .corrupt, .notFound, .invalidData, .io, .invalidConfiguration,
        ], modes: ["apply", "undo"])

    package static let nodeReset = OperationDefinition.local(
        "node.reset", "move this node's Raft directory aside and start with an empty one",
        discussion: """
            The daemon must be stopped. PostgreSQL's data is not changed. The node then belongs to no cluster: start it, and add
            it with `pgbastion peer add` or `pgbastion node rejoin` on a member.
            """,
        parameters: [
            ParameterDefinition(
                name: "purge_older", kind: .duration, help: "delete directories kept by resets and undone restores, if older than this",
                example: "30d"),
            ParameterDefinition(
                name: "bootstrap", kind: .flag,
                help: "create a new cluster from this node's data at the next start, unless a member is running"),
            ParameterDefinition(name: "override", kind: .textList, help: "proceed even if this check fails", example: "only_voter"),
        ],
        examples: ["pgbastion node reset", "pgbastion node reset --confirm node2", "pgbastion node reset --purge-older 30d"],
        risk: .destructive, checks: ["node_running", "still_voter", "member_unclear*", "only_voter*"],
        errorCodes: [.preconditionFailed, .nodeRunning, .onlyVoter, .notConfirmed, .locked, .io, .invalidConfiguration])

    package static let configInit = OperationDefinition.local(
        "config.init", "write the configuration file of a new node",
        discussion: """
            Writes the file with mode 0640 and, if there is none, an API token file with mode 0600. PostgreSQL's programs and data
            are detected in Debian's locations. --join copies the cluster-wide keys from a running member: HOST[:PORT] is its Raft
            port, a URL its API. With the Raft port, the daemon joins automatically when started. --token-file names a copy of the
            members' API token, or - for standard input. An existing file is refused; --force prints the differences and keeps the
            old file as FILE.old. --from-backup also takes the node-level settings (backups, hooks, paths), the site runbooks and
            pgBackRest's configuration from a backup. --kit does so with the latest backup of a recovery kit, and installs its keys.
            """,
        parameters: [
            ParameterDefinition(name: "node", kind: .nodeName, help: "name of this node; default: the machine's", example: "node1"),
            ParameterDefinition(
                name: "address", kind: .text,
                help: "address at which the other nodes reach it; default: the one towards --join, or the only one", example: "10.0.1.1"),
            ParameterDefinition(name: "bootstrap", kind: .flag, help: "this node bootstraps the cluster"),
            ParameterDefinition(name: "join", kind: .text, help: "a running member of the cluster to join", example: "10.0.1.1"),
            ParameterDefinition(name: "token_file", kind: .text, help: "file with the token of the members, or -", example: "api-token"),
            ParameterDefinition(name: "from_backup", kind: .text, help: "with --join: backup that has the site's files", example: "latest"),
            BackupOperations.directory, BackupOperations.identity, kit,
            ParameterDefinition(name: "override", kind: .textList, help: "skip this check", example: "unauthenticated"),
            ParameterDefinition(name: "out", kind: .text, help: "file to write instead of --config", example: "node1.yaml"),
            ParameterDefinition(name: "force", kind: .flag, help: "replace an existing file"),
            ParameterDefinition(
                name: "set", kind: .textList, help: "another key, KEY=VALUE; an empty value omits the key",
                example: "raft.bind_port=8301"),
        ],
        examples: [
            "pgbastion config init --bootstrap",
            "pgbastion config init --node node1 --address 10.0.1.1 --bootstrap",
            "pgbastion config init --join 10.0.1.1 --token-file - < api-token",
            "pgbastion config init --node node2 --address 10.0.1.2 --join 10.0.1.1 --token-file api-token",
        ],
        risk: .reversible, errorCodes: [.preconditionFailed, .invalidConfiguration, .unavailable, .io], isTool: true)
}
