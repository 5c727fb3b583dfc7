import ClusterModel
import Operations

/// One run of a local command: the command, then its result in the format asked for.
struct LocalRun: Sendable {
    var command: any LocalCommand
    var arguments: ParsedArguments
    var surroundings: ClientSurroundings
    var tree: CommandTree
    var terminal: Terminal

    private var environment: [String: String] { surroundings.environment }

    private var output: OutputSettings {
        OutputSettings(arguments, environment: environment, terminal: terminal)
    }

    func run() async -> Int32 {
        do throws(BastionError) {
            try refuseURLsAsPaths()
            let result = try await perform()
            return result.isPrinted ? result.exitStatus : show(result, nil)
        } catch {
            return show(nil, error)
        }
    }

    /// Otherwise `--out s3://bucket` would create a local directory named `s3:`.
    private func refuseURLsAsPaths() throws(BastionError) {
        let definition = command.definition
        let takesBackupLocation =
            definition.parameters.contains(BackupOperations.directory) || definition.name == BackupOperations.create.name
        for name in ["out", "to", "temp", "data_dir", "bin_dir"] + (takesBackupLocation ? [] : ["dir"])
        where arguments.list(name).contains(where: BackupLocation.isURL) {
            throw BastionError(.usage, "--\(name.replacing("_", with: "-")) takes a path on this machine, not a URL")
        }
    }

    /// The command, after the question that its risk asks for; with `--dry-run` its plan.
    private func perform() async throws(BastionError) -> OperationResult {
        let (command, definition) = (informed, command.definition)
        guard let asking = command as? any ConfirmedLocalCommand, definition.isEverConfirmed else {
            return try await command.run(arguments, terminal: terminal)
        }
        if arguments.flag("dry_run") { return try await asking.rehearse(arguments, terminal: terminal).result }
        let confirmation = Confirmation(definition, arguments, environment: environment, terminal: terminal)
        var idle: OperationResult?
        let goesOn = try await confirmation.ask { () async throws(BastionError) in
            let plan = try await asking.rehearse(arguments, terminal: terminal)
            guard plan.hasWork || arguments.text("confirm") != nil else {
                idle = plan.result
                return nil
            }
            return Confirmation.Rehearsal(summary: plan.result.text, name: plan.name, subject: plan.subject)
        }
        if !goesOn, let idle { return idle }
        return try await asking.run(arguments, terminal: terminal)
    }

    private var informed: any LocalCommand {
        var informed = command
        if var reader = informed as? any TreeCommand {
            reader.tree = tree
            informed = reader
        }
        if var asking = informed as? any ConnectedLocalCommand {
            asking.surroundings = surroundings
            informed = asking
        }
        return informed
    }

    private func show(_ result: OperationResult?, _ error: BastionError?) -> Int32 {
        if let error, error.code == .usage || output.format.isText {
            terminal.note(
                error.code == .usage
                    ? ErrorText.usage(error)
                    : ErrorText.lines(error, exitStatus: error.code.exitStatus, requestID: nil, usesColor: output.usesErrorColor))
            return error.code.exitStatus
        }
        guard let requestID = RequestID(terminal.randomID()) else { preconditionFailure("hexadecimal digits are a request id") }
        let envelope = OperationEnvelope(
            kind: command.resultKind(arguments), capturedAt: terminal.timestamp(), requestID: requestID, data: result?.data,
            warnings: result?.warnings ?? [], error: error)
        return ResultPrinter(output: output, terminal: terminal).show(envelope) { data in result ?? OperationResult(text: "", data: data) }
    }
}
