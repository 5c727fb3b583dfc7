import Backups
import Bastion
import ClusterModel
import CommandLineInterface
import Diagnostics
import FoundationEssentials
import Glibc
import Host
import RunbookHost

/// Chooses daemon, guard, proxy or client, and maps the result to an exit status.
@main
enum Main {
    static func main() async {
        signal(SIGPIPE, SIG_IGN)
        DaemonEntry.keepCapabilitiesPrivate()
        PostgresVariables.removeFromEnvironment()
        let arguments = Array(CommandLine.arguments.dropFirst())
        if arguments.first == "guard" { ChildCommand.run { () throws(BastionError) in try GuardEntry.run(Array(arguments.dropFirst())) } }
        if arguments.first == "proxy" { ChildCommand.run { () throws(BastionError) in try ProxyEntry.run(Array(arguments.dropFirst())) } }
        if arguments == [SetupStepRunner.argument] { exit(await SetupStepRunner.serve()) }
        if arguments == [RunNodeService.argument] { exit(await RunNodeService.serve()) }
        if let complaint = ArgumentText.complaint(rawArguments) {
            Terminal.standard().note("Error: \(complaint)")
            exit(ErrorCode.usage.exitStatus)
        }
        let environment = ProcessInfo.processInfo.environment
        let connector = Connection.connector(environment)
        // A daemon needs no other commands, and would keep them in memory for months.
        if arguments.first == "serve", !arguments.contains(where: { $0 == "-h" || $0 == "--help" }) {
            exit(
                await CommandLineInterface.run(
                    arguments: arguments, environment: environment, terminal: .standard(), operations: [], localCommands: [ServeCommand()],
                    connector: connector))
        }
        let status = await CommandLineInterface.run(
            arguments: arguments, environment: environment, terminal: .standard(),
            localCommands: OfflineCommand.all + RunbookFileCommands.all(RunbookFiles.sources) + RunbookCommandList.all + [
                ServeCommand(), ConfigValidateCommand(), ConfigShowCommand(), ConfigSchemaCommand(),
                SandboxStartCommand(), SandboxListCommand(),
                SandboxStopCommand(), SandboxDemoCommand(), SandboxMeasureCommand(), SandboxKillCommand(), SandboxFreezeCommand(),
                ContextListCommand(), ContextUseCommand(), ContextAddCommand(), ContextRemoveCommand(),
                AlertsExportCommand(), AlertsTestCommand(),
                SupportBundleCommand(),
                DocsCommand(
                    openAPI: { DocumentSources.openAPI },
                    configuration: {
                        ConfigurationTexts(
                            keys: DocumentSources.configurationKeys.map { ConfigurationKeyText(name: $0.name, meaning: $0.meaning) },
                            page: DocumentSources.configurationPage, example: DocumentSources.configurationExample)
                    }),
            ],
            connector: connector, clientParts: [.doctor, .upgradeCheck, .switchover, .restart, .accessRules, .rotation])
        if let reason = Terminal.outputFailure {
            Terminal.standard().note("Error: could not write to standard output: \(reason)")
            exit(status == 0 || status == 2 ? ErrorCode.io.exitStatus : status)
        }
        exit(status)
    }

    private static var rawArguments: [[UInt8]] {
        (1..<max(1, Int(CommandLine.argc))).map { index in
            CommandLine.unsafeArgv[index].map { Array(UnsafeRawBufferPointer(start: $0, count: strlen($0))) } ?? []
        }
    }
}
