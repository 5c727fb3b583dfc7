import ClusterModel

/// `backup setup`, and the options that make `backup create` back up the PostgreSQL data too.
package enum DataBackupOperations {
    package static let setup: OperationDefinition = {
        var definition = OperationDefinition.local(
            "backup.setup", "set pgBackRest up on all nodes, take the first backup of the data and test its restore",
            discussion: """
                Run it as root on a data node. It first saves the recovery kit, the one file that a restore needs, outside the cluster,
                and gives every node the key that encrypts state backups. It creates the stanza, checks that every data node can read
                it, and only then writes /etc/pgbackrest/pgbackrest.conf on each. It turns WAL archiving on, with a rolling restart and a
                switchover if archive_mode was off or always. It refuses a repository that another cluster has written to.
                Then it backs up the data and the cluster state, and restores both in a drill. Steps that are
                done are skipped, so repeat it after a failure or after adding a node. A new repository is encrypted with a generated
                passphrase. S3 credentials are read from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. --kit is required unless the
                saved kit is up to date, --passphrase-file is given, or the repository is not encrypted.
                """,
            parameters: [
                ParameterDefinition(
                    name: "repo", kind: .text, help: "shared directory, USER@HOST:/PATH or s3://BUCKET/PATH; default: the configured one",
                    example: "/store/data"),
                ParameterDefinition(
                    name: "kit", kind: .text, help: "where to save the recovery kit: [USER@]HOST:PATH, or a file on a mounted volume",
                    example: "vault:main.kit"),
                ParameterDefinition(name: "passphrase_file", kind: .text, help: "file with the repository's passphrase"),
                ParameterDefinition(name: "no_encryption", kind: .flag, help: "do not encrypt a new repository"),
                ParameterDefinition(
                    name: "retention_full", kind: .integer, help: "full backups to keep, with their WAL",
                    defaultText: "unchanged; 2 in a new configuration", limits: ParameterLimits(minimum: 1, maximum: 9_999_999)),
                ParameterDefinition(
                    name: "option", kind: .textList, help: "NAME=VALUE for pgbackrest.conf; an empty value removes it; may be repeated",
                    example: "process-max=4"),
                ParameterDefinition(name: "replace", kind: .flag, help: "replace another repository, configuration or archive_command"),
                ParameterDefinition(name: "take_over", kind: .flag, help: "continue the repository of a cluster that is gone for good"),
                ParameterDefinition(name: "copy_to", kind: .textList, help: "a further location for the state backup; may be repeated"),
                ParameterDefinition(name: "no_drill", kind: .flag, help: "do not test the restore"),
                ParameterDefinition(name: "temp", kind: .text, help: "where the drill restores the data", defaultText: "/var/tmp"),
                BackupOperations.identity,
                ParameterDefinition(name: "ssh", kind: .flag, help: "work on the other nodes, as root, through ssh"),
                ParameterDefinition(
                    name: "ssh_host", kind: .textList, help: "NODE=DESTINATION, or a pattern with {node} or {address}; may be repeated",
                    example: "admin@{node}"),
            ],
            examples: [
                "pgbastion backup setup --repo /store/data --copy-to /store/state --kit vault:main.kit --ssh --dry-run",
                "pgbastion backup setup --repo s3://acme-backups/data?region=eu-west-1 --kit vault:main.kit --ssh --yes",
                "pgbastion backup setup --ssh --yes",
            ],
            risk: .disruptive, errorCodes: [.preconditionFailed, .unavailable, .locked, .timeout, .notConfirmed, .failed, .io],
            isConnected: true)
        definition.command.outputSchema = { SchemaReader.schema(of: BackupSetupOutput.self) }
        return definition
    }()

    static let createParameters: [ParameterDefinition] = [
        ParameterDefinition(name: "data", kind: .flag, help: "first back up the PostgreSQL data with pgBackRest; only the primary acts"),
        ParameterDefinition(name: "no_data", kind: .flag, help: "take no data backup, even if one is due"),
        ParameterDefinition(
            name: "type", kind: .choice, help: "with --data; default: full once a week, otherwise diff",
            choices: DataBackup.Kind.allCases.map(\.rawValue)),
    ]
}

/// The parameters of `backup setup`.
package struct BackupSetupInput: Codable, Sendable {
    package var repo: String?
    package var kit: String?
    package var passphraseFile: String?
    package var noEncryption: Bool?
    package var retentionFull: Int?
    package var option: [String]?
    package var replace: Bool?
    package var takeOver: Bool?
    package var copyTo: [String]?
    package var noDrill: Bool?
    package var temp: String?
    package var identity: String?
    package var ssh: Bool?
    package var sshHost: [String]?
}

/// A backup that pgBackRest lists in its repository.
package struct DataBackup: Codable, Sendable, Hashable {
    package enum Kind: String, Codable, Sendable, CaseIterable { case full, diff, incr }

    package var label: String
    package var type: Kind
    package var startedAt: String
    package var databaseBytes: UInt64
    /// pgBackRest found pages with a wrong checksum.
    package var hasPageErrors: Bool

    package init(label: String, type: Kind, startedAt: String, databaseBytes: UInt64, hasPageErrors: Bool) {
        self.label = label
        self.type = type
        self.startedAt = startedAt
        self.databaseBytes = databaseBytes
        self.hasPageErrors = hasPageErrors
    }

    package var text: String { "data backup \(label) (\(type.rawValue), database of \(databaseBytes >> 20) MiB, started at \(startedAt))" }
}

/// The result of `backup setup`, or its plan.
package struct BackupSetupOutput: OperationOutput {
    package var stanza: String
    /// What was done, or would be.
    package var steps: [String]
    /// The newest one; null in a plan.
    @Nullable package var dataBackup: DataBackup?
    package var next: [String] = []
    package var warnings: [String] = []

    package init(stanza: String, steps: [String]) {
        self.stanza = stanza
        self.steps = steps
    }

    package var text: String {
        (steps + next.map { "next: \($0)" } + (dataBackup == nil ? ["nothing was changed"] : [])).joined(separator: "\n")
    }
}
