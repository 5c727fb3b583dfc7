import ClusterModel
import Operations

/// The local commands about configuration files.
extension OperationDefinition {
    package static let configValidate = OperationDefinition.local(
        "config.validate", "check a configuration file",
        discussion: "Prints all errors with line and column, then warnings. Exits with status 78 on errors.",
        parameters: [
            ParameterDefinition(name: "file", kind: .text, help: "file to check instead of --config", position: 0)
        ],
        examples: ["pgbastion config validate", "pgbastion config validate new.yaml"], errorCodes: [.invalidConfiguration])

    package static let configShow = OperationDefinition.local(
        "config.show", "print the configuration file, secrets redacted",
        parameters: [
            ParameterDefinition(name: "effective", kind: .flag, help: "include keys that have their default"),
            ParameterDefinition(name: "origins", kind: .flag, help: "where each value comes from: file and line, another key, default"),
        ],
        examples: ["pgbastion config show", "pgbastion config show --effective --origins"], errorCodes: [.invalidConfiguration])

    package static let configSchema = OperationDefinition.local(
        "config.schema", "print the JSON Schema of the configuration file",
        discussion: "Draft 2020-12, for editors. Relations between keys are checked by `config validate` only.",
        examples: ["pgbastion config schema > pgbastion.schema.json"])
}
