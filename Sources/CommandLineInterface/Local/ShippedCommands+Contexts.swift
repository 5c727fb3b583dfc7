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
            + "destroys something asks for the typed name of the cluster.\n\n"
            + "Members behind https:// addresses show who signed their certificate. An authority that this machine does not\n"
            + "know is kept with the context when you say that it is the right one; `pgbastion doctor security` on a member\n"
            + "tells its fingerprint. No token is sent for that.",
        parameters: [
            ParameterDefinition(name: "name", kind: .text, help: "name", isRequired: true, position: 0),
            ParameterDefinition(
                name: "addr", kind: .textList, help: "address of a member; may be repeated, tried in this order",
                isRequired: true),
            ParameterDefinition(name: "ca", kind: .text, help: "file with the certificate authority of the API"),
            ParameterDefinition(
                name: "fingerprint", kind: .textList,
                help: "SHA-256 of the authority to believe, instead of the question; may be repeated"),
            ParameterDefinition(
                name: "yes", kind: .flag, help: "ask nothing; an unknown authority then needs --fingerprint or --ca"),
            ParameterDefinition(name: "token_file", kind: .text, help: "file with the API token"),
            ParameterDefinition(
                name: "default_output", kind: .choice, help: "output format without -o",
                choices: OutputFormat.allCases.map(\.rawValue)),
            ParameterDefinition(name: "protected", kind: .flag, help: "ask for the typed name of the cluster"),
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
