import ClusterModel
import Operations

/// The client: finds the command that the words name, runs it, and says with which status the process ends.
package enum CommandLineInterface {
    /// - Parameters:
    ///   - arguments: Without the name of the program.
    ///   - localCommands: What works on this machine; they take the place of operations with the same words.
    ///   - connector: Finds contexts and connects.
    ///   - clientParts: What the client does for single operations beside asking a daemon.
    /// - Returns: An exit status (docs/reference/errors.md).
    package static func run(
        arguments: [String], environment: [String: String], terminal: Terminal,
        operations: [AnyOperation] = Catalogue.operations, localCommands: [any LocalCommand] = [],
        connector: ClientConnector, clientParts: [ClientPart] = []
    ) async -> Int32 {
        let tree = makeTree(operations: operations, localCommands: localCommands)
        switch tree.resolve(arguments, environment: environment) {
        case .overview:
            terminal.say(Overview.text)
            return 0
        case .version:
            terminal.say(BuildInformation.line)
            return 0
        case .group(let word):
            terminal.say(HelpText.group(word, in: tree))
            return 0
        case .wrong(let text):
            terminal.note(text)
            return ErrorCode.usage.exitStatus
        case .help(let entry):
            terminal.say(HelpText.command(entry, columns: terminal.isOutputTerminal ? nil : HelpText.columns))
            return 0
        case .command(let entry, let parsed):
            let terminal = parsed.flag("json_log") ? JSONLog.terminal(terminal) : terminal
            let surroundings = ClientSurroundings(connector: connector, environment: environment)
            switch entry.action {
            case .operation(let operation):
                return await OperationRun.run(
                    operation, parsed, surroundings, terminal, clientParts.first { $0.operation == operation.definition.name })
            case .local(let command):
                return await LocalRun(
                    command: command, arguments: parsed, surroundings: surroundings, tree: tree, terminal: terminal
                ).run()
            }
        }
    }

    /// The commands there are, with those this target brings itself, in an order that does not depend on the caller.
    static func makeTree(operations: [AnyOperation], localCommands: [any LocalCommand]) -> CommandTree {
        let given = Set(localCommands.map(\.definition.words))
        let own: [any LocalCommand] = [CompletionsCommand(), DocsCommand(), HelpCommand(), CompleteCommand()]
        let all = localCommands + own.filter { !given.contains($0.definition.words) }
        let order = OperationDefinition.shipped.map(\.words) + own.map(\.definition.words)
        func place(_ command: any LocalCommand) -> Int { order.firstIndex(of: command.definition.words) ?? order.count }
        return CommandTree(operations: operations, localCommands: all.sorted { place($0) < place($1) })
    }
}
