import ClusterModel
import ConfigFiles
import NodeCore
import PostgresControl

/// Has the installed PostgreSQL check the settings in the configuration file.
package enum ParameterCheck {
    /// - Throws: `invalid_configuration` before a cluster is created with a setting that PostgreSQL rejects.
    package static func requireValid(configuration: NodeConfiguration) async throws(BastionError) {
        guard let postgres = configuration.postgresql, let directory = postgres.binDirectory else { return }
        let check: SettingCheck = SettingCheck(binDirectory: directory)
        let libraryPath: [String: String] = postgres.localParameters.filter { $0.key == "dynamic_library_path" }
        let sections: [(key: String, values: [String: String])] = [
            ("local_parameters", postgres.localParameters), ("parameters", postgres.initialParameters.merging(libraryPath) { $1 }),
        ]
        for (key, values) in sections {
            let problems: [String] = try await check.problems(of: values).map { "postgresql.\(key).\($0.key): \($0.value)" }.sorted()
            guard let first = problems.first else { continue }
            throw BastionError(
                .invalidConfiguration, first, detail: (problems.dropFirst() + ["No cluster was created"]).joined(separator: "\n"),
                hint: "correct the configuration file")
        }
    }

    /// Only logged: the daemon of a running cluster must start in any case.
    package static func logLocalProblems(configuration: NodeConfiguration, log: @escaping @Sendable (NodeEvent) -> Void) {
        guard let postgres = configuration.postgresql, let directory = configuration.programDirectory, !postgres.localParameters.isEmpty
        else { return }
        Task {
            let messages: [String]
            do throws(BastionError) {
                messages = try await SettingCheck(binDirectory: directory).problems(of: postgres.localParameters).map {
                    "postgresql.local_parameters.\($0.key): \($0.value)"
                }
            } catch {
                messages = ["could not check postgresql.local_parameters: \(error.message)"]
            }
            for message in messages.sorted() { log(NodeEvent(.error, "config.invalid_parameter", message)) }
        }
    }
}
