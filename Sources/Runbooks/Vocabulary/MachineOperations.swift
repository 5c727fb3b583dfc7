import Operations

/// What a manual step's `remote` list can do on a node's machine. Each operation but `run` can be repeated safely.
package enum MachineOperations {
    package enum Kind: String, Sendable, CaseIterable {
        case install = "machine.install"
        case start = "machine.start"
        case stop = "machine.stop"
        case restart = "machine.restart"
        case reset = "machine.reset"
        case join = "machine.join"
        case report = "machine.report"
        case migrate = "machine.migrate"
        case archive = "machine.archive"
        case setAside = "machine.set-aside"
        case check = "machine.check"
        case run = "machine.run"
        case reboot = "machine.reboot"
        case context = "machine.context"
        case kit = "machine.kit"
    }

    package static func contains(_ operation: String) -> Bool { Kind(rawValue: operation) != nil }

    static let entries: [OperationEntry] = Kind.allCases.map { OperationEntry(definition(of: $0), fields: ["node", "host", "output"]) }

    private static func definition(of kind: Kind) -> OperationDefinition {
        switch kind {
        case .install:
            make(
                kind, summary: "install a Debian package or a program, verified by SHA-256; restarts nothing",
                parameters: [
                    ParameterDefinition(name: "file", kind: .text, help: "absolute path on this machine", isRequired: true),
                    ParameterDefinition(name: "sha256", kind: .text, help: "expected checksum of the file"),
                    flag("initial", help: "add PostgreSQL and pgBackRest if they are missing; never replace the program of a node"),
                ])
        case .start: make(kind, summary: "start the service", parameters: [flag("enable", help: "also at boot")])
        case .stop:
            make(
                kind, summary: "stop the service",
                parameters: [flag("disable", help: "also at boot"), flag("postgres", help: "stop PostgreSQL too")])
        case .restart: make(kind, summary: "restart the daemon; PostgreSQL keeps running")
        case .reset:
            make(
                kind, summary: "move the Raft directory of a stopped node aside",
                parameters: [flag("unless_member", help: "succeed without a change if the node is a member of a running cluster")],
                risk: .destructive)
        case .join:
            make(
                kind, summary: "give a machine without cluster state the settings and secrets of a member",
                parameters: [ParameterDefinition(name: "backup", kind: .text, help: "no effect: the files come from a member")])
        case .report: make(kind, summary: "fetch a stopped survivor's position for the run's raft.recover steps", risk: .reads)
        case .archive:
            make(kind, summary: "archive the WAL that the node still has", parameters: [flag("stop", help: "as for `archive push`")])
        case .setAside: make(kind, summary: "stop PostgreSQL and move the data of a stopped node aside", risk: .disruptive)
        case .check:
            make(
                kind, summary: "fail unless the machine is as expected; plans and runs check this before the first change",
                parameters: [
                    flag("empty", help: "it has no configuration, cluster state or PostgreSQL data"),
                    ParameterDefinition(name: "locations", kind: .textList, help: "those that are paths have a parent directory"),
                ], risk: .reads)
        case .run:
            make(
                kind, summary: "run a shell command as root",
                parameters: [ParameterDefinition(name: "command", kind: .text, help: "for `sh -e`; never a secret", isRequired: true)],
                risk: .disruptive)
        case .reboot: make(kind, summary: "reboot the machine, and wait until it has booted", risk: .disruptive)
        case .context: make(kind, summary: "save the cluster's CA and a named admin token here, as its context")
        case .kit:
            make(
                kind, summary: "save here the recovery kit for the `backup.setup` that follows on that node",
                parameters: [ParameterDefinition(name: "repo", kind: .text, help: "as for `backup setup`")])
        case .migrate:
            make(
                kind, summary: "run one step of the migration from Patroni; `check` first writes a missing configuration",
                parameters: [
                    ParameterDefinition(
                        name: "step", kind: .choice, help: "as for `migrate step`", isRequired: true,
                        choices: MigrationStep.allCases.map(\.rawValue)),
                    flag("accept_unsupported", help: "as for `migrate patroni`"), flag("keep_paused", help: "as for `migrate step`"),
                ], risk: .disruptive)
        }
    }

    private static func flag(_ name: String, help: String) -> ParameterDefinition {
        ParameterDefinition(name: name, kind: .flag, help: help)
    }

    private static func make(
        _ kind: Kind, summary: String, parameters: [ParameterDefinition] = [], risk: OperationDefinition.Risk = .reversible
    ) -> OperationDefinition {
        let common: [ParameterDefinition] = [
            ParameterDefinition(name: "node", kind: .nodeName, help: "name of the node", isRequired: true),
            ParameterDefinition(name: "address", kind: .address, help: "its address, if the cluster does not know it"),
        ]
        var definition: OperationDefinition = .local(kind.rawValue, summary, parameters: common + parameters, risk: risk)
        definition.isIdempotent = kind != .run
        return definition
    }
}
