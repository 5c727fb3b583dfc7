import ClusterModel
import Operations

/// The local command for somebody who asks for help.
extension OperationDefinition {
    package static let supportBundle: OperationDefinition = {
        var definition = OperationDefinition.local(
            "support-bundle", "put status, doctor, logs and redacted configuration into one archive",
            discussion: """
                Collects the cluster's status and diagnostics, every node's recent log lines, the local journal and the configuration.
                Without a daemon, it collects what is available locally; `manifest.json` lists what is missing, and why.

                Passwords, API tokens, comments and the arguments of commands are left out. PostgreSQL's data and log are never
                included. The file is created with mode 0600.
                """,
            parameters: [
                ParameterDefinition(
                    name: "out", kind: .text, help: "file to write, or a directory for pgbastion-support-NODE-TIME.tar.gz",
                    defaultText: ".", example: "/tmp"),
                ParameterDefinition(name: "no_redact", kind: .flag, help: "do not redact passwords, API tokens and commands"),
            ],
            examples: ["pgbastion support-bundle", "pgbastion support-bundle --out /tmp"], risk: .reads, errorCodes: [.io],
            isConnected: true)
        definition.command.outputSchema = {
            .record([
                ("type", .string("object")),
                (
                    "properties",
                    .record([("path", .record([("type", .string("string"))])), ("size_bytes", .record([("type", .string("integer"))]))])
                ),
                ("required", .array([.string("path"), .string("size_bytes")])),
            ])
        }
        return definition
    }()
}
