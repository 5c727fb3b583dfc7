import ClusterModel
import Synchronization

/// Which managed parameters this server's programs can be started with. One that another major version had, or a value that does
/// not fit here, would end the start or keep every other setting from being read.
final class KnownParameters: Sendable {
    private let answers = Mutex<[String: Bool]>([:])

    /// - Parameter checksValues: A running server keeps the old value of a parameter whose new one it refuses; one that starts
    ///   does not start.
    func usable(
        _ parameters: [String: String], by programs: ProgramRunner, major: Int, checksValues: Bool
    ) async -> [String: String] {
        var usable = parameters
        for (name, value) in parameters where !name.contains(".") && !PostgresParameterRules.commandLine.contains(name) {
            let setting = checksValues && !PostgresParameterRules.isCommand(name: name) ? ["\(name)=\(value)"] : []
            let question = "\(major) \(name) \(setting)"
            let isKnown: Bool
            if let known = answers.withLock({ $0[question] }) {
                isKnown = known
            } else {
                let answer: Bool? = await ask(name, setting, programs)
                isKnown = answer ?? true
                answers.withLock { $0[question] = answer }
            }
            if !isKnown { usable[name] = nil }
        }
        return usable
    }

    /// By the exit status of `postgres -C`, without any file.
    ///
    /// - Returns: nil if the program does not answer for a known setting either.
    private func ask(_ name: String, _ setting: [String], _ programs: ProgramRunner) async -> Bool? {
        do {
            if try await programs.show(setting: name, dataDirectory: "/", configFile: "/dev/null", overrides: setting).succeeded {
                return true
            }
            return try await programs.show(setting: "port", dataDirectory: "/", configFile: "/dev/null").succeeded ? false : nil
        } catch {
            return nil
        }
    }
}
