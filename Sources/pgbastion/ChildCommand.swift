import ClusterModel
import Glibc

/// The hidden subcommands that the daemon starts: synchronous, on the main thread, without Swift concurrency.
enum ChildCommand {
    static func run(_ body: () throws(BastionError) -> Void) -> Never {
        do throws(BastionError) {
            try body()
            exit(0)
        } catch {
            fputs("pgbastion: error: \(error)\n", stderrStream())
            exit(error.code.exitStatus)
        }
    }
}

/// `stderr` is a mutable global in Glibc's module.
private func stderrStream() -> UnsafeMutablePointer<FILE> {
    guard let stream = fdopen(STDERR_FILENO, "w") else { exit(ErrorCode.internal.exitStatus) }
    return stream
}
