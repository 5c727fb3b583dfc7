import ClusterModel
import Operations

/// One run of an operation's command: options to a call, confirmation, the call, the result.
struct OperationRun: Sendable {
    let operation: AnyOperation
    let arguments: ParsedArguments
    let surroundings: ClientSurroundings
    let terminal: Terminal
    let clientPart: ClientPart?
    var call: OperationCall
    var printer: ResultPrinter
    /// The context asks for the name of the cluster also before what only interrupts.
    private var isProtected = false

    static func run(
        _ operation: AnyOperation, _ arguments: ParsedArguments, _ surroundings: ClientSurroundings, _ terminal: Terminal,
        _ clientPart: ClientPart?
    ) async -> Int32 {
        do throws(BastionError) {
            var run = try OperationRun(operation, arguments, surroundings, terminal, clientPart)
            return await run.run()
        } catch {
            terminal.note(ErrorText.usage(error))
            return error.code.exitStatus
        }
    }

    /// - Throws: `usage` for what the options say wrongly.
    private init(
        _ operation: AnyOperation, _ arguments: ParsedArguments, _ surroundings: ClientSurroundings, _ terminal: Terminal,
        _ clientPart: ClientPart?
    ) throws(BastionError) {
        self.operation = operation
        self.arguments = arguments
        self.surroundings = surroundings
        self.terminal = terminal
        self.clientPart = clientPart
        printer = ResultPrinter(
            output: OutputSettings(arguments, environment: surroundings.environment, terminal: terminal),
            fields: try OperationRun.fields(arguments), filters: try OperationRun.filters(arguments), terminal: terminal)
        call = try OperationRun.call(operation.definition, arguments, terminal)
    }

    private var definition: OperationDefinition { operation.definition }

    private mutating func run() async -> Int32 {
        do throws(BastionError) {
            if isAboutThisBinary { return show(data: try JSONText.value(of: VersionOutput.local)) }
            if let status = try await answered(after: nil) { return status }
            if let clientPart { call.input = try await clientPart.prepare(call.input, configurationPath) }
            return try await ask()
        } catch {
            // A missing confirmation is a usage error: text also with `-o json`.
            guard error.code != .usage else {
                terminal.note(ErrorText.usage(error))
                return error.code.exitStatus
            }
            return show(error: error)
        }
    }

    private mutating func ask() async throws(BastionError) -> Int32 {
        let status: Int32
        do throws(BastionError) {
            let context = try surroundings.connector.context(arguments)
            adopt(context)
            status = try await run(through: try surroundings.connector.makeInvoker(options(context)))
        } catch {
            if let status = try await answered(after: error) { return status }
            throw error
        }
        return clientPart?.exitStatus(call.input, status) ?? status
    }

    /// Prints what this machine can tell without a daemon; nil when that is nothing.
    private func answered(after error: BastionError?) async throws(BastionError) -> Int32? {
        try await clientPart?.answer(call.input, configurationPath, error).map { show(data: $0) }
    }

    private var configurationPath: String { arguments.text("config") ?? ConnectionOptions.defaultConfigurationPath }

    /// The context's output stands behind option and environment.
    private mutating func adopt(_ context: ClusterContext?) {
        guard let context else { return }
        isProtected = context.isProtected
        if !arguments.isGiven("output"), let format = context.output.flatMap(OutputFormat.init(rawValue:)) {
            printer.output.format = format
        }
    }

    private func options(_ context: ClusterContext?) -> ConnectionOptions {
        var options = ConnectionOptions(arguments, environment: surroundings.environment, context: context)
        let (terminal, usesColor) = (terminal, printer.output.usesErrorColor)
        if !printer.output.isQuiet {
            options.warn = { terminal.note(ErrorText.warning($0, usesColor: usesColor)) }
        }
        if printer.output.isVerbose { options.trace = { terminal.note("pgbastion: note: \($0)") } }
        return options
    }

    /// `version` needs neither configuration nor daemon (C01).
    private var isAboutThisBinary: Bool {
        definition.name == VersionOperation.definition.name && !arguments.flag("cluster")
    }

    /// What no daemon answered.
    private func show(data: JSONValue? = nil, error: BastionError? = nil) -> Int32 {
        let envelope = OperationEnvelope(
            kind: definition.resultKind, capturedAt: terminal.timestamp(), requestID: call.requestID, data: data, error: error)
        return printer.show(envelope, as: operation.result)
    }

    private func run(through invoker: any OperationInvoker) async throws(BastionError) -> Int32 {
        if CommonArguments.watched.contains(definition.name), arguments.flag("watch") {
            return try await WatchLoop(
                operation: operation, call: call, interval: arguments.duration("interval") ?? .seconds(2), printer: printer,
                terminal: terminal
            ).run(through: invoker)
        }
        if definition.parameters.contains(where: { $0.name == "follow" }), arguments.flag("follow") {
            return try await FollowLoop(
                operation: operation, call: call, printer: printer, terminal: terminal
            ).run(through: invoker)
        }
        let agreement = try await confirm(through: invoker)
        if let refusal = agreement.refusal { return printer.show(refusal, as: operation.result) }
        var answer = try await send(agreement.call, through: invoker)
        if answer.error == nil, !call.dryRun { await clientPart?.finish(&answer, invoker) }
        return printer.show(answer, as: operation.result)
    }

    private func send(_ call: OperationCall, through invoker: any OperationInvoker) async throws(BastionError) -> OperationEnvelope {
        if WaitLoop.operations.contains(definition.name) {
            return try await WaitLoop(call: call, isQuiet: printer.output.isQuiet, terminal: terminal).run(through: invoker)
        }
        if definition.name == VerifyOperation.definition.name, !call.dryRun {
            return try await VerifyLoop(call: call, isQuiet: printer.output.isQuiet, terminal: terminal).run(through: invoker)
        }
        guard definition.risk != .reads, !arguments.flag("no_wait"), !call.dryRun else { return try await invoker.invoke(call) }
        let progress = ProgressLines(
            isShown: !printer.output.isQuiet, asJSON: printer.output.format == .jsonl, terminal: terminal)
        return try await ProgressTeller(requestID: call.requestID, progress: progress, invoker: invoker, terminal: terminal)
            .during { () async throws(BastionError) in try await invoker.invoke(call) }
    }

    private struct Agreement {
        /// What is sent: what the person was shown.
        var call: OperationCall
        /// What the change would be refused with, so that nobody is asked; nil when it is granted.
        var refusal: OperationEnvelope?
    }

    private func confirm(through invoker: any OperationInvoker) async throws(BastionError) -> Agreement {
        var agreement = Agreement(call: call)
        guard !call.dryRun else { return agreement }
        let confirmation = Confirmation(
            definition, arguments, environment: surroundings.environment, isProtected: isProtected, terminal: terminal)
        _ = try await confirmation.ask { () async throws(BastionError) in
            let plan = try await rehearse(call, through: invoker)
            guard plan.error == nil else {
                agreement.refusal = plan
                return nil
            }
            if confirmation.confirmedName == nil { agreement.call.input = fixingTarget(call.input, as: plan.data) }
            return Confirmation.Rehearsal(
                summary: try operation.result(of: plan.data ?? .null).text, name: plan.clusterName)
        }
        return agreement
    }

    /// Without a target the cluster takes the best one: once a person has agreed to a node it is that one, also when another is
    /// better a moment later.
    private func fixingTarget(_ input: JSONValue, as plan: JSONValue?) -> JSONValue {
        guard definition.parameters.contains(where: { $0.name == "to" && $0.kind == .nodeName }), let target = plan?["to"]?.string,
            plan?["already_so"] != .bool(true),
            let members = input.members, !members.contains(where: { $0.name == "to" || $0.name == "node" })
        else { return input }
        return .object(members.filter { $0.name != "site" } + [JSONValue.Member(name: "to", value: .string(target))])
    }

    /// The plan, as `--dry-run` prints it: before, after, what is lost.
    private func rehearse(
        _ call: OperationCall, through invoker: any OperationInvoker
    ) async throws(BastionError) -> OperationEnvelope {
        var call = call
        call.dryRun = true
        call.idempotencyKey = nil
        return try await invoker.invoke(call)
    }
}
