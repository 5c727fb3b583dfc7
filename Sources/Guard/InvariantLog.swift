import ClusterModel
import Glibc
import Host

/// Turns on the invariant checks of daemon and guard in a release build, for tests.
///
/// A process that finds a violation ends and is usually restarted, and its own log may be deleted with its node. So the violation also
/// goes to one file that the test reads when it ends.
package struct InvariantLog: Sendable {
    package static let variable: String = "PGBASTION_INVARIANT_LOG"

    package static var current: InvariantLog? { getenv(variable).flatMap { InvariantLog(path: String(cString: $0)) } }

    package static var checksAreEnabled: Bool {
        #if DEBUG
            true
        #else
            current != nil
        #endif
    }

    package let path: String

    package init?(path: String) {
        guard !path.isEmpty else { return nil }
        self.path = path
    }

    /// Fails if a violation could not be recorded later.
    package func recordStart(process: String) throws(BastionError) {
        let problem: String? = path.hasPrefix("/") ? append(line: "checking \(process) pid=\(getpid())") : "the path is not absolute"
        guard let problem else { return }
        throw BastionError(
            .invalidConfiguration, "cannot append to \"\(path)\", which \(Self.variable) names", detail: problem,
            hint: "create the file, make it writable for the daemon's user and give its absolute path, or unset the variable")
    }

    package func recordViolation(process: String, message: String) {
        // The arguments name the node's directory.
        let arguments: String = CommandLine.arguments.dropFirst().joined(separator: " ")
        guard let problem: String = append(line: "violation \(process) pid=\(getpid()) (\(arguments)): \(message)") else { return }
        GuardLog.write("pgbastion: error: could not append to \"\(path)\": \(problem)")
    }

    /// - Returns: The reason of a failure.
    private func append(line: String) -> String? {
        OpenFile(path, flags: O_WRONLY | O_APPEND | O_NONBLOCK)?.write(Array((line + "\n").utf8)) == true ? nil : SystemError.last.text
    }
}
