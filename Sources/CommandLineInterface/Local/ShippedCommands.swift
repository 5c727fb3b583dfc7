import Operations

/// The local commands of the program. The executable gives each its action; help, completions and tests read them here.
extension OperationDefinition {
    package static let shipped: [OperationDefinition] =
        [
            .serve, RecoveryOperations.configInit, .configValidate, .configShow, .configSchema, .sandboxStart, .sandboxList, .sandboxStop,
            .sandboxKill,
            .sandboxFreeze,
            .sandboxDemo, .sandboxMeasure, .guardProcess,
        ] + BackupOperations.definitions + [DataBackupOperations.setup] + runbookFileCommands + runbookRunCommands + contextCommands
        + alertCommands
        + [RecoveryOperations.restore, RecoveryOperations.raftRecover, RecoveryOperations.nodeReset, supportBundle]
        + ArchiveOperations.commands + MigrationOperations.commands

    package static let serve = OperationDefinition.local(
        "serve", "run the daemon in the foreground",
        discussion:
            "Notifies systemd when ready. Exits with status 78 if the configuration is invalid, and 3 if another\n"
            + "daemon holds the data directory.",
        examples: ["pgbastion serve", "pgbastion serve --config /etc/pgbastion/pgbastion.yaml"], aliases: ["start"])

    package static let sandboxStart = OperationDefinition.local(
        "sandbox.start", "start a disposable cluster on this machine",
        discussion: "A daemon and a PostgreSQL per node on loopback, in a temporary directory. Ctrl-C stops it.",
        parameters: [
            ParameterDefinition(name: "nodes", kind: .integer, help: "number of nodes", defaultText: "3"),
            sandboxDirectory,
            ParameterDefinition(name: "detach", kind: .flag, help: "return when the cluster runs"),
        ] + sandboxPrograms,
        examples: ["pgbastion sandbox start", "pgbastion sandbox start --nodes 5 --detach", "pgbastion sandbox start --postgres 17"],
        aliases: ["sandbox"])

    package static let sandboxList = OperationDefinition.local(
        "sandbox.list", "list the sandboxes on this machine", examples: ["pgbastion sandbox list"])

    package static let sandboxStop = OperationDefinition.local(
        "sandbox.stop", "stop a sandbox and remove its directory",
        parameters: [sandboxDirectory], examples: ["pgbastion sandbox stop"])

    package static let sandboxKill = OperationDefinition.local(
        "sandbox.kill", "kill a process of a sandbox node, or the whole node",
        discussion: "Sends SIGKILL. `sandbox start` restarts a killed daemon.",
        parameters: [
            ParameterDefinition(name: "node", kind: .nodeName, help: "node", isRequired: true, position: 0),
            ParameterDefinition(
                name: "process", kind: .choice, help: "what to kill", defaultText: "node",
                choices: ["node", "daemon", "guard", "postmaster"]),
            sandboxDirectory,
        ],
        examples: ["pgbastion sandbox kill node1", "pgbastion sandbox kill node1 --process postmaster"])

    package static let sandboxFreeze = OperationDefinition.local(
        "sandbox.freeze", "freeze a process of a sandbox node, or thaw it",
        parameters: [
            ParameterDefinition(name: "node", kind: .nodeName, help: "node", isRequired: true, position: 0),
            ParameterDefinition(
                name: "process", kind: .choice, help: "what to freeze", defaultText: "daemon",
                choices: ["daemon", "guard", "postmaster"]),
            ParameterDefinition(name: "thaw", kind: .flag, help: "resume the process"),
            sandboxDirectory,
        ],
        examples: ["pgbastion sandbox freeze node1", "pgbastion sandbox freeze node1 --thaw"])

    package static let sandboxDemo = OperationDefinition.local(
        "sandbox.demo", "show a failover and a switchover on a real cluster",
        discussion: "Starts three nodes, writes through the proxy, kills the primary's node, switches over, and stops.",
        parameters: sandboxPrograms, examples: ["pgbastion sandbox demo"])

    package static let sandboxMeasure = OperationDefinition.local(
        "sandbox.measure", "measure write downtime for each kind of failure",
        discussion: "Medians over several rounds on a real cluster of three nodes; exits with status 1 if one exceeds its limit.",
        parameters: [ParameterDefinition(name: "rounds", kind: .integer, help: "rounds", defaultText: "5")] + sandboxPrograms,
        examples: ["pgbastion sandbox measure --rounds 5"])

    /// Supervises PostgreSQL; started by the daemon only.
    package static let guardProcess = OperationDefinition.local(
        "guard", "supervise PostgreSQL", isHidden: true)

    private static let sandboxDirectory = ParameterDefinition(
        name: "dir", kind: .text, help: "directory of the sandbox")

    private static let sandboxPrograms = [
        ParameterDefinition(name: "postgres", kind: .integer, help: "major version of PostgreSQL: the newest one when not given"),
        ParameterDefinition(name: "bin_dir", kind: .text, help: "directory of PostgreSQL's programs, instead of a version"),
    ]
}
