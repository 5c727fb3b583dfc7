import ClusterModel

/// The commands that move a cluster from Patroni. They run on the machine where they are typed.
package enum MigrationOperations {
    package static let commands: [OperationDefinition] = [patroni, step]

    /// Fields of `data` of `migrate patroni`.
    package static let outputs: [String] = [
        "changes", "dynamic_source", "is_primary", "keys", "node", "obstacles", "path", "paused", "replicas", "source", "synchronous",
        "unsupported",
    ]

    package static let patroni: OperationDefinition = .local(
        "migrate.patroni", "translate this node's Patroni configuration, and report what becomes of every key",
        discussion: """
            Reads the configuration and the PATRONI_* variables of the Patroni that runs on this machine, or those of --from. The
            dynamic configuration comes from Patroni's REST API, else from patroni.dynamic.json in the data directory, else from
            bootstrap.dcs. Every key is reported as carried over, not needed or unsupported; values are not printed. Exits with
            status 2 if a key is unsupported or something stands in the way of the migration. Only --write changes anything: it
            writes the configuration file and its API token. The runbook migrate-from-patroni moves the running cluster.
            """,
        parameters: [
            ParameterDefinition(name: "from", kind: .text, help: "Patroni's configuration file or directory", example: "patroni.yml"),
            ParameterDefinition(name: "offline", kind: .flag, help: "do not contact Patroni's REST API"),
            ParameterDefinition(name: "write", kind: .flag, help: "write the configuration file", raisesRiskTo: .reversible),
            ParameterDefinition(name: "accept_unsupported", kind: .flag, help: "write it even if keys are unsupported"),
            ParameterDefinition(name: "out", kind: .text, help: "file to write instead of --config", example: "node1.yaml"),
            ParameterDefinition(name: "force", kind: .flag, help: "replace an existing file, and keep it as FILE.old"),
            ParameterDefinition(name: "token_file", kind: .text, help: "on a replica: file with the primary's API token, or -"),
            ParameterDefinition(
                name: "set", kind: .textList, help: "KEY=VALUE that takes precedence over the translation; an empty value omits the key",
                example: "proxy.primary_port=6432"),
        ],
        examples: [
            "pgbastion migrate patroni", "pgbastion migrate patroni --from patroni.yml --offline -o json",
            "pgbastion migrate patroni --write --set proxy.primary_port=6432",
        ],
        risk: .reads, errorCodes: [.preconditionFailed, .invalidConfiguration, .notFound, .io], isTool: true)

    package static let step: OperationDefinition = .local(
        "migrate.step", "run one step of the migration from Patroni on this node",
        discussion: """
            The runbook migrate-from-patroni runs these steps on every node, as root. Each can be repeated, and refuses to run out
            of order. To migrate: check on every node, pause on the primary, take-over and then finish on every node, the primary
            first. To go back before finish: roll-back on every node, the primary first, then resume on the primary.
            """,
        parameters: [
            ParameterDefinition(
                name: "step", kind: .choice, help: "the step", isRequired: true, position: 0,
                choices: MigrationStep.allCases.map(\.rawValue)),
            ParameterDefinition(name: "keep_paused", kind: .flag, help: "with resume: complete the rollback, but leave Patroni paused"),
        ],
        examples: ["pgbastion migrate step check", "pgbastion migrate step take-over --yes"],
        risk: .disruptive, errorCodes: [.preconditionFailed, .invalidConfiguration, .unavailable, .timeout, .notConfirmed, .failed, .io])
}

package enum MigrationStep: String, Codable, Sendable, CaseIterable {
    case check, pause
    case takeOver = "take-over"
    case finish
    case rollBack = "roll-back"
    case resume
}

/// The parameters of `migrate patroni`.
package struct MigratePatroniInput: Codable, Sendable {
    package var from: String?
    package var offline: Bool?
    package var write: Bool?
    package var acceptUnsupported: Bool?
    package var out: String?
    package var force: Bool?
    package var tokenFile: String?
    package var set: [String]?
}

/// The parameters of `migrate step`.
package struct MigrateStepInput: Codable, Sendable {
    package var step: MigrationStep
    package var keepPaused: Bool?
}
