import Glibc

package enum Pager {
    /// - Parameter command: A shell command line, as in every other program that honours PAGER.
    /// - Returns: false if the pager could not be started, or failed.
    package static func show(text: String, with command: String) -> Bool {
        guard let stream = popen(command, "w") else { return false }
        fputs(text, stream)
        return pclose(stream) == 0
    }
}
