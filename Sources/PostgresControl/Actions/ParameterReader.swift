import ClusterModel
import Host

/// Managed parameters of the cluster: checking values, reading what runs, and those that only the command line carries.
actor ParameterReader: ServerComponent {
    let server: LocalServer
    nonisolated var unownedExecutor: UnownedSerialExecutor { server.executor.asUnownedSerialExecutor() }

    init(server: LocalServer) { self.server = server }

    /// PostgreSQL's own check of each value, without changing the running server.
    ///
    /// - Returns: Name -> what is wrong.
    func problems(of values: [String: String]) async throws(BastionError) -> [String: String] {
        var check: SettingCheck = SettingCheck(binDirectory: input.binDirectory)
        (check.dataDirectory, check.configFile) = (input.dataDirectory, try layout().configFile)
        let problems: [String: String] = try await check.problems(of: values)
        guard DataDirectory.acceptsConnections(input.dataDirectory) else { return problems }
        return problems.merging(try await extensionProblems(of: values.filter { $0.key.contains(".") })) { first, _ in first }
    }

    /// By `pg_settings`. Nothing is known of an extension that is not loaded.
    private func extensionProblems(of values: [String: String]) async throws(BastionError) -> [String: String] {
        var problems: [String: String] = [:]
        for (name, value) in values {
            let literal: String = ServerWorker.literal(name)
            let table: SQLTable = try await query(
                """
                SELECT s.context, s.vartype, s.unit, s.min_val, s.max_val, array_to_string(s.enumvals, chr(10)),
                  current_setting(\(literal), true) IS NULL
                    AND EXISTS (SELECT FROM pg_settings WHERE starts_with(lower(name), split_part(\(literal), '.', 1) || '.'))
                FROM (SELECT) one LEFT JOIN pg_settings s ON lower(s.name) = \(literal)
                """, "read the definition of setting \"\(name)\"")
            guard let row = table.rows.first, row.count == 7 else { continue }
            if row[6] == "t" { problems[name] = "unrecognized configuration parameter \"\(name)\"" }
            guard let context = row[0], let type = row[1] else { continue }
            var definition: SettingDefinition = SettingDefinition(context: context, type: type)
            (definition.unit, definition.minimum, definition.maximum) = (row[2], row[3], row[4])
            definition.choices = (row[5] ?? "").split(separator: "\n").map(String.init)
            problems[name] = definition.problem(with: value)
        }
        return problems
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
            return SettingFacts(
                name: name, value: HeldArchiveCommand.original(of: value), fileValue: row[3].map(HeldArchiveCommand.original),
                pendingRestart: row[2] == "t")
        }
    }

    /// For a start that follows at once. Its sizes are in the data directory before a backup can be taken.
    func recordedCommand(asStandby: Bool) async throws(BastionError) -> PostmasterCommand {
        let command: PostmasterCommand = try await command(asStandby: asStandby)
        try StandaloneSettings(input: input, layout: try layout()).updateOrDelete(startArguments: command.arguments)
        return command
    }

    /// With everything that only the command line carries.
    ///
    /// - Parameter target: The version whose defaults apply after an upgrade; nil: the present one.
    func command(asStandby: Bool, target: PostgresVersion? = nil) async throws(BastionError) -> PostmasterCommand {
        let control = asStandby ? await reader.controlData() : nil
        var input = input
        input.commandLineSettings.merge(try CommandLineFile.read(input)) { _, managed in managed }
        let adopted = try AdoptedConfiguration.read(input.adoptedFile)
        try adopted?.makeDirectories()
        let layout = try layout()
        let own = OperatorSettings.commandLineValues(layout: layout, input: input)
        var settings: [String: String] = AdoptedConfiguration.settings(adopted, own: own)
        if let sockets = SettingsText(try Files.read(input.settingsFile) ?? "").value(of: SettingsFile.socketsSetting) {
            settings["unix_socket_directories"] = sockets
        }
        let present: PostgresVersion = try version()
        var command = PostmasterCommand(
            input: input, version: target ?? present, layout: layout, control: control, adopted: settings,
            hasLogicalSlots: try SlotFile.all(in: input.dataDirectory).contains { $0.file?.isLogical == true })
        if let origins = try originLimit(of: command, layout: layout) { command.arguments += ["-c", origins] }
        let variables = ServerEnvironment.inherited().merging(try ServerEnvironment.read(input, major: present.major)) { $1 }
        for (name, value) in variables.sorted(by: { $0.key < $1.key }) {
            command.environment.removeAll { $0.hasPrefix(name + "=") }
            command.environment.append("\(name)=\(value)")
        }
        return command
    }

    /// Until version 17, `max_replication_slots` also limits the replication origins. Unless somebody sets the limit that version 18 has
    /// for them, it stays that high, or an upgraded server with many subscriptions would not start.
    private func originLimit(of command: PostmasterCommand, layout: ConfigurationLayout) throws(BastionError) -> String? {
        guard let name = try version().originLimitSetting, let slots = command.value(of: "max_replication_slots") else { return nil }
        let files: [String] = [layout.configFile, input.settingsFile, input.dataDirectory + "/postgresql.auto.conf"]
        return files.contains { OperatorSettings.mention([name], in: $0) } ? nil : "\(name)=\(max(Int(slots) ?? 0, 10))"
    }
}
