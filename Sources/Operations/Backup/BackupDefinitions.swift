import ClusterModel

/// The operations on archives of the cluster state. They work on a directory of the machine
/// that runs them, so the composition root carries them out and no daemon serves them.
package enum BackupOperations {
    package static let definitions = [create, list, show, verify, drill, prune, keep, unkeep, diff].map { operation in
        var operation = operation
        let name = operation.name
        operation.command.isConnected = [create.name, list.name, drill.name].contains(name)
        operation.command.outputSchema = { outputSchema(of: name) }
        return operation
    }

    /// JSON Schema of `data` of the operation of that name.
    package static func outputSchema(of name: String) -> JSONValue? {
        switch name {
        case create.name: SchemaReader.schema(of: BackupCreateOutput.self)
        case list.name: SchemaReader.schema(of: BackupListOutput.self)
        case show.name: SchemaReader.schema(of: BackupShowOutput.self)
        case verify.name: SchemaReader.schema(of: BackupVerifyOutput.self)
        case drill.name: SchemaReader.schema(of: BackupDrillOutput.self)
        case prune.name: SchemaReader.schema(of: BackupPruneOutput.self)
        case keep.name, unkeep.name: SchemaReader.schema(of: BackupKeepOutput.self)
        case diff.name: SchemaReader.schema(of: BackupDiffOutput.self)
        default: nil
        }
    }

    package static let create = OperationDefinition(
        name: "backup.create", summary: "store a verified backup of the cluster state",
        discussion: """
            A consistent copy at one log index that a quorum has confirmed, built by the daemon, verified here before it gets
            its name. Then retention removes what the policy no longer keeps. --stale takes the state of any reachable node,
            --offline that of a stopped daemon's directory. Recognized secrets are redacted. A state backup holds no PostgreSQL data:
            with --data, the primary's node first backs that up with pgBackRest (see backup setup), and other nodes skip.
            A plain backup on the primary's node does so when a data backup is due, and exits with 7 if only that part fails.
            A location is a directory, s3://BUCKET/PATH, sftp://USER@HOST/PATH, USER@HOST:PATH, RCLONE-REMOTE:PATH, or - for
            standard output. Off-site copies need rclone; each is read back and compared.
            """,
        parameters: [
            ParameterDefinition(name: "series", kind: .text, help: "retention applies to each series separately", defaultText: "default"),
            ParameterDefinition(
                name: "label", kind: .textList, help: "KEY=VALUE kept in the manifest; may be repeated", example: "change=1234"),
            ParameterDefinition(
                name: "dir", kind: .text, help: "location to store it in instead of backup.dir", example: "/backup/pgbastion"),
            ParameterDefinition(name: "copy_to", kind: .textList, help: "a further location to store it in; may be repeated"),
            ParameterDefinition(
                name: "encrypt_to", kind: .textList, help: "age public key or file of keys, instead of backup.encrypt_to; may be repeated"),
            ParameterDefinition(name: "all_nodes", kind: .flag, help: "every node stores one in its own configured locations"),
            ParameterDefinition(name: "keep", kind: .flag, help: "never delete this backup"),
            ParameterDefinition(name: "note", kind: .text, help: "why it is kept"),
            ParameterDefinition(name: "no_prune", kind: .flag, help: "remove nothing"),
            ParameterDefinition(
                name: "retention", kind: .duration, help: "replaces backup.retention.keep_within for this run", example: "7d"),
            ParameterDefinition(name: "no_config", kind: .flag, help: "leave the configuration file out"),
            ParameterDefinition(name: "no_runbooks", kind: .flag, help: "leave the site's runbooks out"),
            ParameterDefinition(name: "stale", kind: .flag, help: "back up the local state, without a Raft leader"),
            ParameterDefinition(name: "offline", kind: .flag, help: "read the Raft directory of a stopped daemon"),
            ParameterDefinition(name: "data_dir", kind: .text, help: "with --offline: read this directory instead of raft.data_dir"),
            ParameterDefinition(
                name: "assume_committed", kind: .flag, help: "with --offline: also entries not known to be committed"),
            ParameterDefinition(name: "if_leader", kind: .flag, help: "do nothing unless this node is the Raft leader"),
            ParameterDefinition(
                name: "once_per", kind: .duration, help: "do nothing if any node has stored one in this period", example: "1d"),
            ParameterDefinition(name: "leader_wait", kind: .duration, help: "how long to wait for a Raft leader", defaultText: "20s"),
            ParameterDefinition(name: "splay", kind: .duration, help: "first wait a random time up to this", example: "5m"),
            ParameterDefinition(name: "lock_wait", kind: .duration, help: "how long to wait for another backup or prune", example: "30s"),
        ] + DataBackupOperations.createParameters,
        risk: .reversible, scope: .offline, isIdempotent: false,
        errorCodes: [.noLeader, .incomplete, .locked, .integrity, .io, .invalidConfiguration, .nodeRunning],
        examples: [
            "pgbastion backup", "pgbastion backup create --series pre-upgrade", "pgbastion backup -q --if-leader --splay 5m",
            "pgbastion backup create --offline", "pgbastion backup --copy-to s3://bucket/pgbastion", "pgbastion backup --all-nodes",
            "pgbastion backup --data -q",
        ], aliases: ["backup"])

    package static let list = OperationDefinition(
        name: "backup.list", summary: "list the state backups, the data backups and the recoverable periods",
        discussion: """
            State backups are listed with every copy in the configured locations; on a workstation, with those of all nodes. The primary
            lists the data backups in each of pgBackRest's repositories, and the times to which their WAL leads. That part is left out
            with --dir or --series, and with a warning if no daemon answers or it takes more than 15 s.
            """,
        parameters: [
            directory, ParameterDefinition(name: "series", kind: .text, help: "only this series"),
            ParameterDefinition(name: "all", kind: .flag, help: "include other clusters, and incomplete or quarantined backups"),
            ParameterDefinition(name: "data", kind: .flag, help: "read the whole WAL archive, also without a daemon, or fail"),
            ParameterDefinition(name: "local", kind: .flag, help: "only the state backups that this machine finds; ask no daemon"),
        ],
        scope: .offline, errorCodes: [.io, .preconditionFailed, .unavailable, .timeout, .failed],
        examples: ["pgbastion backups", "pgbastion backup list --all", "pgbastion backup list --data"], aliases: ["backups"])

    package static let show = OperationDefinition(
        name: "backup.show", summary: "show what a backup contains, and what it does not",
        parameters: [archive(required: true), directory, identity],
        scope: .offline, errorCodes: [.notFound, .integrity, .invalidData],
        examples: ["pgbastion backup show latest", "pgbastion backup show @2026-02-15T02:00Z"])

    package static let verify = OperationDefinition(
        name: "backup.verify", summary: "verify backups: hashes, format, state",
        discussion: "Changes nothing unless --quarantine is given. Exits with status 2 if a valid backup has no checksum file.",
        parameters: [
            ParameterDefinition(
                name: "archive", kind: .textList, help: "path, URL, id, latest, latest-verified or @TIME; default latest", position: 0),
            ParameterDefinition(name: "latest", kind: .flag, help: "the newest good backup (the default)"),
            ParameterDefinition(name: "all", kind: .flag, help: "every backup in the directory"),
            ParameterDefinition(
                name: "level", kind: .choice, help: "quick: only the hash of the file", defaultText: "full", choices: ["quick", "full"]),
            ParameterDefinition(name: "quarantine", kind: .flag, help: "quarantine backups that fail"), directory, identity,
        ],
        scope: .offline, errorCodes: [.integrity, .invalidData, .notFound],
        examples: ["pgbastion backup verify", "pgbastion backup verify --all --level quick"])

    package static let prune = OperationDefinition(
        name: "backup.prune", summary: "remove the backups that the retention policy no longer keeps",
        discussion: "--dry-run lists every backup with the decision and its retention rules.",
        parameters: [
            directory, ParameterDefinition(name: "series", kind: .text, help: "only this series"),
            ParameterDefinition(name: "retention", kind: .duration, help: "replaces backup.retention.keep_within for this run"),
            ParameterDefinition(name: "lock_wait", kind: .duration, help: "how long to wait for another backup or prune"),
        ],
        risk: .disruptive, scope: .offline, errorCodes: [.invalidConfiguration, .incomplete, .locked, .io],
        examples: ["pgbastion backup prune --dry-run", "pgbastion backup prune --yes"])

    package static let keep = OperationDefinition(
        name: "backup.keep", summary: "keep a backup whatever the retention policy says",
        parameters: [archive(required: true), ParameterDefinition(name: "note", kind: .text, help: "why"), directory],
        risk: .reversible, scope: .offline, errorCodes: [.notFound, .locked, .io],
        examples: ["pgbastion backup keep latest --note \"before the migration\""])

    package static let unkeep = OperationDefinition(
        name: "backup.unkeep", summary: "return a kept backup to the retention policy",
        parameters: [archive(required: true), directory],
        risk: .reversible, scope: .offline, errorCodes: [.notFound, .locked, .io], examples: ["pgbastion backup unkeep latest"])

    package static let diff = OperationDefinition(
        name: "backup.diff", summary: "show how the state differs between two backups",
        parameters: [
            ParameterDefinition(name: "a", kind: .text, help: "older backup", isRequired: true, position: 0),
            ParameterDefinition(name: "b", kind: .text, help: "newer backup", isRequired: true, position: 1), directory, identity,
        ],
        scope: .offline, errorCodes: [.notFound, .integrity, .invalidData], examples: ["pgbastion backup diff @2026-02-15T02:00Z latest"])

    package static let directory = ParameterDefinition(
        name: "dir", kind: .text, help: "directory or off-site location instead of the configured ones")
    package static let identity: ParameterDefinition = ParameterDefinition(
        name: "identity", kind: .text, help: "file with the age private key, instead of backup.identity_file")

    private static func archive(required: Bool) -> ParameterDefinition {
        ParameterDefinition(
            name: "archive", kind: .text, help: "path, URL, id, latest, latest-verified or @TIME", isRequired: required, position: 0,
            defaultText: required ? nil : "latest")
    }
}
