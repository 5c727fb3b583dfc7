import ClusterModel
import Host

/// AG17: what changes for a server when pgbastion takes it over. PostgreSQL says what each setting is before and after.
package struct AdoptionPreview: Sendable {
    /// They follow from the node's role, are kept, or are compared as paths.
    private static let skippedPrefixes: [String] = ["primary_", "pgbastion.", "synchronous_standby_names", "config_file", "data_directory"]
    /// `postgres -C` prints none.
    private static let units: [String: String] = [
        "wal_sender_timeout": "ms", "wal_receiver_timeout": "ms", "wal_retrieve_retry_interval": "ms", "max_slot_wal_keep_size": "MB",
    ]

    private let input: PostgresSettingsInput
    private let parameters: [String: String]

    /// - Parameter parameters: The settings that pgbastion will manage.
    package init(input: PostgresSettingsInput, parameters: [String: String]) {
        self.input = input
        self.parameters = parameters
    }

    /// One line for each difference; nil if there is no data, it is managed already, or this user cannot read its configuration.
    package var changes: [String]? {
        guard let version = unmanagedVersion else { return nil }
        let layout = ConfigurationLayout(input, major: version.major)
        let given: [String: String] = commandLine
        let (files, present) = (query(layout: layout, given: [:]), query(layout: layout, given: given))
        guard present.value(of: "port") != nil else { return nil }
        let wanted: [String: String] = wanted(version: version, layout: layout, present: present)
        let names: [String] = Set(wanted.keys).union(given.keys).filter { !Self.skippedPrefixes.contains(where: $0.hasPrefix) }.sorted()
        let settings: [String] = names.compactMap { name in
            guard let before = present.value(of: name), before != wanted[name] else { return nil }
            guard let value = wanted[name] else {
                let after: String = files.value(of: name) ?? ""
                return after == before ? nil : Self.line(name: name, from: before, to: after) + " (only its command line sets it)"
            }
            // The question is asked on a command line, which every user can see.
            let after: String = Self.mayHoldSecret(name: name) ? value : files.meaning(of: value, for: name) ?? value
            return after == before ? nil : Self.line(name: name, from: before, to: after)
        }
        return settings + accessRules(layout: layout)
    }

    /// The operator's values that the adoption would lose, and that become managed settings instead: those of the running server's command
    /// line, and the limit for replication slots. PostgreSQL's default for that counts if a slot relies on it.
    package var keptParameters: [String: String] {
        guard let layout = unmanagedLayout else { return [:] }
        let limit: String = "max_slot_wal_keep_size"
        let files: [String] = [layout.configFile, input.dataDirectory + "/postgresql.auto.conf"]
        let hasSlots: Bool = !Files.names(in: input.dataDirectory + "/pg_replslot").isEmpty
        var kept: [String: String] = commandLine.filter { name, value in
            PostgresParameterRules.isManageable(name: name) && PostgresParameterRules.problem(with: value, of: name) == nil
                && !PostmasterCommand.ownedNames.contains(name) && name != "synchronous_commit" && name != "restore_command"
        }
        let written: String? = files.flatMap { OperatorSettings.entries(of: [limit], in: $0) }.last?.value
        kept[limit] = kept[limit] ?? written ?? (hasSlots ? "-1" : nil)
        return kept
    }

    /// Debian starts a server with the options in `pg_ctl.conf`, which pgbastion would not.
    package var refusal: BastionError? {
        guard let file = unmanagedLayout.map({ Paths.parent(of: $0.configFile) + "/pg_ctl.conf" }),
            let options = ServerEnvironment.parse(Files.text(of: file) ?? "")["pg_ctl_options"],
            options.split(separator: " ").contains(where: { $0.hasPrefix("-o") || $0.hasPrefix("--o") })
        else { return nil }
        return BastionError(
            .invalidConfiguration, "cannot adopt the server: pg_ctl_options in \"\(file)\" passes options to it",
            detail: "They would be lost at its next start. Nothing was changed.",
            hint: "move these settings to postgresql.conf, and remove -o from pg_ctl_options")
    }

    /// nil if there is no data, or pgbastion has written to its configuration before.
    private var unmanagedLayout: ConfigurationLayout? {
        guard let version = DataDirectory.version(input.dataDirectory), !Files.exists(input.settingsFile) else { return nil }
        let layout: ConfigurationLayout = ConfigurationLayout(input, major: version.major)
        return Files.text(of: layout.configFile)?.contains(LocalConfiguration.includeMark) == false ? layout : nil
    }

    /// The server's value before the adoption; nil if there is no server to adopt.
    package func presentValue(of name: String) -> String? {
        unmanagedVersion.flatMap { query(layout: ConfigurationLayout(input, major: $0.major), given: commandLine).value(of: name) }
    }

    private var unmanagedVersion: PostgresVersion? { Files.exists(input.settingsFile) ? nil : DataDirectory.version(input.dataDirectory) }

    /// - Parameter given: The settings of the server's command line.
    private func query(layout: ConfigurationLayout, given: [String: String]) -> SettingQuery {
        SettingQuery(
            binDirectory: input.binDirectory, dataDirectory: input.dataDirectory, configFile: given["config_file"] ?? layout.configFile,
            overrides: given.map { "\($0.key)=\($0.value)" })
    }

    private func wanted(version: PostgresVersion, layout: ConfigurationLayout, present: SettingQuery) -> [String: String] {
        let managed = ManagedSettings(upstream: nil, slot: nil, applicationName: "", synchronousStandbyNames: "", parameters: parameters)
        var wanted: [String: String] = SettingsFile(managed, input: input, version: version).settings
        // The server gets it only while it needs the archive.
        wanted["restore_command"] = wanted[SettingsFile.restoreSetting] ?? ""
        var adopted: [String: String] = [:]
        for name in AdoptedConfiguration.names(major: version.major) { adopted[name] = present.value(of: name) }
        var input: PostgresSettingsInput = input
        input.commandLineSettings.merge(parameters.filter { PostgresParameterRules.commandLine.contains($0.key) }) { $1 }
        let command = PostmasterCommand(input: input, version: version, layout: layout, control: nil, adopted: adopted)
        for name in PostmasterCommand.ownedNames { wanted[name] = command.value(of: name) }
        // A running server keeps the files that it has.
        for name in ["hba_file", "ident_file"] where commandLine[name] != nil { wanted[name] = present.value(of: name) }
        if input.certificate != nil, parameters["ssl"] == nil, !OperatorSettings.decideAboutTLS(layout, input) { wanted["ssl"] = "on" }
        return wanted
    }

    /// The settings that the running server was given as `-c NAME=VALUE` or `--NAME=VALUE`.
    private var commandLine: [String: String] {
        guard let pid = DataDirectory.postmasterPID(input.dataDirectory) else { return [:] }
        let words: [String] = HostProcess(pid: pid).arguments
        var settings: [String: String] = [:]
        for (previous, word) in zip(words, words.dropFirst()) {
            if previous == "-p" { settings["port"] = word }
            guard previous == "-c" || word.hasPrefix("--") || word.hasPrefix("-c"), let equals = word.firstIndex(of: "=") else { continue }
            let name: Substring = word[..<equals].dropFirst(previous == "-c" ? 0 : 2)
            settings[name.lowercased().replacing("-", with: "_")] = String(word[equals...].dropFirst())
        }
        return settings
    }

    private func accessRules(layout: ConfigurationLayout) -> [String] {
        guard input.managesHBA else { return [] }
        let rules: [String] = LocalConfiguration(input: input, layout: layout, members: []).accessRules
        return rules.map { "pg_hba.conf gets a rule above yours: \($0)" + ($0.contains(" samehost ") ? " (also for each member)" : "") }
    }

    private static func mayHoldSecret(name: String) -> Bool { PostgresParameterRules.isCommand(name: name) || name.contains(".") }

    private static func line(name: String, from before: String, to after: String) -> String {
        func shown(_ value: String) -> String {
            if value.isEmpty { return "empty" }
            if mayHoldSecret(name: name) { return "(hidden)" }
            return value + (value.hasPrefix("-") ? "" : units[name] ?? "")
        }
        return "\(name) changes from \(shown(before)) to \(shown(after))"
    }
}
