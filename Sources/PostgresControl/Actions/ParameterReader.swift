import ClusterModel

/// Managed parameters of the cluster: checking values, reading what runs, and those that only the command line carries.
actor ParameterReader: ServerComponent {
    let server: LocalServer
    nonisolated var unownedExecutor: UnownedSerialExecutor { server.executor.asUnownedSerialExecutor() }

    init(server: LocalServer) { self.server = server }

    /// PostgreSQL's own check of each value, without touching the running server: `postgres -C` parses its settings and ends.
    ///
    /// - Returns: Name -> PostgreSQL's words.
    func problems(of values: [String: String]) async throws(BastionError) -> [String: String] {
        var problems: [String: String] = [:]
        let layout = try layout()
        for (name, value) in values.sorted(by: { $0.key < $1.key }) {
            if let problem = PostgresParameterRules.problem(with: value, of: name) {
                problems[name] = problem
                continue
            }
            // Any text is a command, and it may have something to hide from who lists processes.
            let given = PostgresParameterRules.archiving.contains(name) ? [] : ["-c", "\(name)=\(value)"]
            let result = try await programs.run(
                "postgres",
                ["-C", name, "-D", input.dataDirectory, "-c", "config_file=\(layout.configFile)"] + given
                    + ["-c", "log_min_messages=warning", "-c", "lc_messages=C"], within: .seconds(20))
            if !result.succeeded { problems[name] = ParameterReader.reason(result) }
        }
        return problems
    }

    private static func reason(_ result: ProgramResult) -> String {
        let line = result.lines.first { $0.contains("FATAL:") || $0.contains("ERROR:") } ?? result.lines.last ?? result.status
        for word in ["FATAL: ", "ERROR: "] {
            if let found = line.firstRange(of: word) { return String(line[found.upperBound...].drop { $0 == " " }) }
        }
        return line
    }

    /// The running values, in the order of the names; unknown names are left out.
    func settings(_ names: [String]) async throws(BastionError) -> [SettingFacts] {
        guard !names.isEmpty else { return [] }
        let list = names.map(ServerWorker.literal).joined(separator: ", ")
        // In force only while it is needed: what it is then stands beside it.
        let shown = "CASE s.name WHEN 'restore_command' THEN '\(SettingsFile.restoreSetting)' ELSE s.name END"
        let table = try await query(
            """
            SELECT s.name, coalesce(current_setting(\(shown), true), ''), s.pending_restart,
              (SELECT f.setting FROM pg_file_settings f WHERE f.name = \(shown) ORDER BY f.seqno DESC LIMIT 1)
            FROM pg_settings s WHERE s.name IN (\(list)) ORDER BY s.name
            """, "read settings")
        return table.rows.compactMap { row in
            guard let name = row[0], let value = row[1] else { return nil }
            return SettingFacts(name: name, value: value, fileValue: row[3], pendingRestart: row[2] == "t")
        }
    }

    /// With everything that only the command line carries.
    func command(asStandby: Bool) async throws(BastionError) -> PostmasterCommand {
        let control = asStandby ? await reader.controlData() : nil
        var input = input
        input.commandLineSettings.merge(try CommandLineFile.read(input)) { _, managed in managed }
        let adopted = try AdoptedConfiguration.read(input.adoptedFile)
        try adopted?.makeDirectories()
        let layout = try layout()
        let own = OperatorSettings.commandLineValues(layout: layout, input: input)
        var command = PostmasterCommand(
            input: input, layout: layout, control: control, adopted: AdoptedConfiguration.settings(adopted, own: own),
            hasLogicalSlots: try SlotFile.all(in: input.dataDirectory).contains { $0.file?.isLogical == true })
        let variables = ServerEnvironment.inherited().merging(try ServerEnvironment.read(input, major: try version().major)) { $1 }
        for (name, value) in variables.sorted(by: { $0.key < $1.key }) {
            command.environment.removeAll { $0.hasPrefix(name + "=") }
            command.environment.append("\(name)=\(value)")
        }
        return command
    }
}
