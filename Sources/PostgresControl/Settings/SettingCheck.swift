import ClusterModel

/// Asks the installed PostgreSQL whether it knows settings and takes their values. `postgres -C` applies the names, contexts, types
/// and ranges that `pg_settings` shows, and needs neither a running server nor data.
package struct SettingCheck: Sendable {
    private let programs: ProgramRunner
    var dataDirectory: String = "/"
    var configFile: String = "/dev/null"

    package init(binDirectory: String) { programs = ProgramRunner(binDirectory: binDirectory) }

    /// - Returns: Name -> what is wrong, in PostgreSQL's words where it has any.
    package func problems(of values: [String: String]) async throws(BastionError) -> [String: String] {
        var problems: [String: String] = [:]
        for (name, value) in values.sorted(by: { $0.key < $1.key }) {
            problems[name] = PostgresParameterRules.problem(with: value, of: name)
            // Any value passes for the setting of an extension.
            guard problems[name] == nil, !name.contains(".") else { continue }
            let result: ProgramResult = try await show(name: name, setTo: PostgresParameterRules.isCommand(name: name) ? nil : value)
            if !result.succeeded {
                problems[name] = SettingCheck.reason(result)
            } else if PostgresParameterRules.libraryLists.contains(name) {
                problems[name] = try await missingLibraries(of: name, in: values).first
            }
        }
        return problems
    }

    private func missingLibraries(of name: String, in values: [String: String]) async throws(BastionError) -> [String] {
        let directory: ProgramResult = try await programs.run("pg_config", ["--pkglibdir"], within: .seconds(10))
        guard directory.succeeded else { throw directory.error("could not find PostgreSQL's library directory") }
        let path: ProgramResult = try await show(name: "dynamic_library_path", setTo: values["dynamic_library_path"])
        return LibrarySearch(libraryDirectory: directory.value, searchPath: path.value, dataDirectory: dataDirectory)
            .missing(list: values[name] ?? "", setting: name)
    }

    private func show(name: String, setTo value: String?) async throws(BastionError) -> ProgramResult {
        try await programs.show(
            setting: name, dataDirectory: dataDirectory, configFile: configFile, overrides: value.map { ["\(name)=\($0)"] } ?? [])
    }

    private static func reason(_ result: ProgramResult) -> String {
        let line: String = result.lines.first { $0.contains("FATAL:") || $0.contains("ERROR:") } ?? result.lines.last ?? result.status
        for word in ["FATAL: ", "ERROR: "] {
            if let found = line.firstRange(of: word) { return String(line[found.upperBound...].drop { $0 == " " }) }
        }
        return line
    }
}
