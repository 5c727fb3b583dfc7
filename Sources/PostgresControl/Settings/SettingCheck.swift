import ClusterModel

/// Asks the installed PostgreSQL whether it knows settings and takes their values. `postgres -C` applies the names, contexts, types
/// and ranges that `pg_settings` shows, and needs neither a running server nor data.
package struct SettingCheck: Sendable {
    private let programs: ProgramRunner
    /// The server's files only tell where libraries are searched. An error in them says nothing about a value.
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
            let result: ProgramResult = try await programs.show(
                setting: name, dataDirectory: "/", configFile: "/dev/null",
                overrides: PostgresParameterRules.isCommand(name: name) ? [] : ["\(name)=\(value)"])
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
        let configured: ProgramResult = try await programs.show(
            setting: "dynamic_library_path", dataDirectory: dataDirectory, configFile: configFile)
        let path: String = values["dynamic_library_path"] ?? (configured.succeeded ? configured.value : "$libdir")
        return LibrarySearch(libraryDirectory: directory.value, searchPath: path, dataDirectory: dataDirectory)
            .missing(list: values[name] ?? "", setting: name)
    }

    private static func reason(_ result: ProgramResult) -> String {
        let line: String = result.lines.first { $0.contains("FATAL:") || $0.contains("ERROR:") } ?? result.lines.last ?? result.status
        for word in ["FATAL: ", "ERROR: "] {
            if let found = line.firstRange(of: word) { return String(line[found.upperBound...].drop { $0 == " " }) }
        }
        return line
    }
}
