import ClusterModel
import Synchronization

/// Which managed parameters this server's programs can be started with. One that another major version had, or a value that does
/// not fit here, would end the start or keep every other setting from being read.
final class KnownParameters: Sendable {
    private let answers = Mutex<[String: Bool]>([:])

    /// - Parameter checksValues: A running server keeps the old value of a parameter whose new one it refuses; one that starts
    ///   does not start.
    func usable(
        _ parameters: [String: String], by programs: ProgramRunner, _ dataDirectory: String, major: Int, checksValues: Bool
    ) async -> [String: String] {
        var usable = parameters
        for (name, value) in parameters where !name.contains(".") && !PostgresParameterRules.commandLine.contains(name) {
            let setting = checksValues && !PostgresParameterRules.isCommand(name: name) ? ["-c", "\(name)=\(value)"] : []
            let question = "\(major) \(name) \(setting)"
            let isKnown: Bool
            if let known = answers.withLock({ $0[question] }) {
                isKnown = known
            } else {
                let answer: Bool? = await ask(name, setting, programs, dataDirectory)
                isKnown = answer ?? true
                answers.withLock { $0[question] = answer }
            }
            if !isKnown { usable[name] = nil }
        }
        return usable
    }

    /// `postgres -C` parses what it is given and ends. Only its plain refusal counts.
    ///
    /// - Returns: nil if `postgresql.auto.conf` contains errors, which says nothing about this parameter.
    private func ask(_ name: String, _ setting: [String], _ programs: ProgramRunner, _ dataDirectory: String) async -> Bool? {
        do {
            let result = try await programs.run(
                "postgres", ["-D", dataDirectory, "-c", "config_file=/dev/null", "-C", name] + setting, within: .seconds(10))
            if result.errors.contains(where: { $0.contains("contains errors") }) { return nil }
            return result.succeeded || !KnownParameters.refusals.contains { text in result.errors.contains { $0.contains(text) } }
        } catch {
            return true
        }
    }

    private static let refusals = [
        "unrecognized configuration parameter", "invalid value for parameter", "outside the valid range", "requires a",
        "is not supported by this build",
    ]
}
