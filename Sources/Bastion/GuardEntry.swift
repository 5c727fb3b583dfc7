import ClusterModel
import Guard
import LocalNode

/// Runs the guard of the command line.
package enum GuardEntry {
    package static func run(_ arguments: [String]) throws(BastionError) -> Never {
        var arguments = try GuardArguments(commandLine: arguments)
        arguments.programVersion = ReportedVersion.value
        CrashReports(arguments.stateDirectory).begin("guard")
        GuardProcess.run(arguments: arguments)
    }
}
