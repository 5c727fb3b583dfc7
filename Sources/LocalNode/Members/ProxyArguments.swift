/// The command line of a node's proxy, behind the program's name.
package enum ProxyArguments {
    /// What identifies a node's proxy processes in a process list.
    package static func arguments(runDirectory: String) -> [String] { ["proxy", "--run-dir", runDirectory] }

    package static func arguments(runDirectory: String, stateDirectory: String, socketPath: String) -> [String] {
        arguments(runDirectory: runDirectory) + ["--state-dir", stateDirectory, "--socket", socketPath]
    }
}
