import ClusterModel
import CommandLineInterface
import Operations
import RunbookHost

/// `backup ...`, `restore`, `raft recover`, `node reset`, `config init`, `migrate ...`: each is one operation, carried out here.
struct OfflineCommand: ConnectedLocalCommand, ConfirmedLocalCommand {
    static let all: [any LocalCommand] =
        (BackupOperations.definitions + [DataBackupOperations.setup] + RecoveryOperations.commands + MigrationOperations.commands)
        .map { OfflineCommand(definition: $0) }

    let definition: OperationDefinition
    var surroundings: ClientSurroundings?

    func rehearse(_ arguments: ParsedArguments, terminal: Terminal) async throws(BastionError) -> OperationRehearsal {
        try await commands(arguments, terminal).rehearse(definition, arguments.input(of: definition.parameters))
    }

    /// Cron: with `-q` a backup that succeeds says nothing, unless the table data has no backup.
    func run(_ arguments: ParsedArguments, terminal: Terminal) async throws(BastionError) -> OperationResult {
        let result = try await commands(arguments, terminal).run(definition, arguments.input(of: definition.parameters))
        let isSilent = arguments.flag("quiet") && definition.risk != .reads && definition.name.hasPrefix("backup.")
        let isText = !["json", "jsonl", "yaml", "name"].contains(arguments.text("output") ?? "table")
        return isSilent && isText && result.exitStatus == 0 ? .printed(result.exitStatus) : result
    }

    private func commands(_ arguments: ParsedArguments, _ terminal: Terminal) -> OfflineCommands {
        let isQuiet = arguments.flag("quiet")
        return OfflineCommands(
            configurationPath: configurationPath(arguments),
            connect: { [surroundings] () throws(BastionError) in
                guard let surroundings else { throw BastionError(.internal, "no daemon address was given") }
                return try surroundings.invoker(arguments)
            }, note: { if !isQuiet { terminal.note($0) } }, warnOperator: { terminal.note($0) })
    }
}
