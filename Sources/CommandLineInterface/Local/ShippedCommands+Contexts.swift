import ClusterModel
import Operations

/// Clusters by name.
extension OperationDefinition {
    package static let contextCommands = [contextList, contextUse, contextAdd, contextRemove]

    package static let contextList = OperationDefinition.local(
        "context.list", "list the saved cluster contexts",
        examples: ["pgbastion context list"])

    package static let contextUse = OperationDefinition.local(
        "context.use", "select the default cluster context",
        discussion:
            "Without a name, commands go to the daemon of this machine again. --context and --addr have precedence.",
        parameters: [
            ParameterDefinition(name: "name", kind: .text, help: "context; none: this machine", position: 0)
        ],
        examples: ["pgbastion context use prod", "pgbastion context use"], errorCodes: [.notFound])

    package static let contextAdd = OperationDefinition.local(
        "context.add", "save a cluster's address as a context",
        discussion:
            "Kept in $XDG_CONFIG_HOME/pgbastion/contexts.yaml. In a protected context every command that interrupts or\n"
            + "destroys something asks you to type the cluster name.\n\n"
            + "For https:// addresses, the members' CA certificate is fetched without sending the API token. If this machine\n"
            + "does not trust that CA, it is stored in the context once you confirm its fingerprint, which\n"
            + "`pgbastion doctor security` shows on a member.",
        parameters: [
            ParameterDefinition(name: "name", kind: .text, help: "name", isRequired: true, position: 0),
            ParameterDefinition(
                name: "addr", kind: .textList, help: "address of a member; may be repeated, tried in this order",
                isRequired: true),
            ParameterDefinition(name: "ca", kind: .text, help: "file with the certificate authority of the API"),
            ParameterDefinition(
                name: "fingerprint", kind: .textList,
                help: "SHA-256 of the CA to trust without a prompt; may be repeated"),
            ParameterDefinition(
                name: "yes", kind: .flag, help: "do not prompt; an unknown CA then needs --fingerprint or --ca"),
            ParameterDefinition(name: "token_file", kind: .text, help: "file with the API token"),
            ParameterDefinition(
                name: "default_output", kind: .choice, help: "output format without -o",
                choices: OutputFormat.allCases.map(\.rawValue)),
            ParameterDefinition(name: "protected", kind: .flag, help: "require typing the cluster name"),
        ],
        examples: [
            "pgbastion context add prod --addr https://10.0.1.1:8080 --addr https://10.0.1.2:8080 "
                + "--ca /etc/pgbastion/ca.pem --token-file /etc/pgbastion/api-token --protected"
        ],
        errorCodes: [.preconditionFailed, .notConfirmed, .unavailable])

    package static let contextRemove = OperationDefinition.local(
        "context.remove", "remove a cluster context",
        parameters: [ParameterDefinition(name: "name", kind: .text, help: "context", isRequired: true, position: 0)],
        examples: ["pgbastion context remove prod"], errorCodes: [.notFound])
}
