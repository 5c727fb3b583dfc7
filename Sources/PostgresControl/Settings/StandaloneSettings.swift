import ClusterModel
import Host

/// The settings that a copy of the data directory needs where pgbastion is not. They are in the data directory, and so in
/// every base backup. On a node they have no effect: the settings file and the command line override each of them.
struct StandaloneSettings: Sendable {
    static let fileName: String = "pgbastion.standalone.conf"

    /// The operator's own files may still name the standbys and the primary from before the adoption.
    private static let cleared: [String] = ["primary_conninfo", "primary_slot_name", "synchronous_standby_names"]
    /// They depend on the other nodes.
    private static let replicationNames: Set<String> = SlotSettings.tolerated.union([
        "hot_standby_feedback", "wal_receiver_status_interval", "wal_sender_timeout",
    ])

    let input: PostgresSettingsInput
    let layout: ConfigurationLayout

    /// Does nothing without data, or before the node has settings. A file that cannot be written is deleted, because its old values
    /// would count wherever the settings file no longer has one.
    ///
    /// - Parameter startArguments: The command line of a server that is about to start; nil: that of the last start.
    func updateOrDelete(startArguments: [String]? = nil) throws(BastionError) {
        let versionFile: String = input.dataDirectory + "/PG_VERSION"
        guard Files.exists(versionFile), let settings = try Files.read(input.settingsFile),
            SettingsText(settings).value(of: SettingsFile.fingerprintSetting) != nil
        else { return }
        do throws(BastionError) {
            let text: String = Self.text(settingsFile: settings, sizes: try sizes(arguments: startArguments))
            // A backup tool may read the data directory through its group.
            try DurableFiles.update(text, at: input.standaloneFile, mode: LocalConfiguration.mode(of: versionFile))
        } catch {
            // A full disk must not keep a node from pledging or starting. `ConfigurationKeeper` tries again.
            try DurableFiles.remove(input.standaloneFile)
        }
    }

    /// - Parameter sizes: Values of `PostgresParameterRules.commandLine`.
    static func text(settingsFile: String, sizes: [String: Int]) -> String {
        let portable: [String] = SettingsText(settingsFile).lines.filter { $0.setting.map { isPortable(name: $0.name) } ?? false }.map(
            \.text)
        let owned: [String] = sizes.map { "\($0.key) = '\(PostgresParameterRules.text($0.value, of: $0.key))'" }
        return """
            # Written by pgbastion, for a start without pgbastion; changes are overwritten.
            # Not included: WAL archiving, commands, TLS, replication, and the settings of extensions.
            \((portable + owned + cleared.map { "\($0) = ''" }).sorted().joined(separator: "\n"))

            """
    }

    /// Safety: a command or an extension's setting may hold a secret, and a copy must not write to the cluster's WAL archive.
    private static func isPortable(name: String) -> Bool {
        // It belongs to the lists of libraries.
        if name == "dynamic_library_path" { return true }
        return PostgresParameterRules.isManageable(name: name) && !PostgresParameterRules.isCommand(name: name) && !name.contains(".")
            && !name.hasPrefix("archive_") && !replicationNames.contains(name)
    }

    /// The larger of the running and the next value: recovery replays WAL of both.
    private func sizes(arguments: [String]?) throws(BastionError) -> [String: Int] {
        let own: [String: String] = AdoptedConfiguration.settings(
            try AdoptedConfiguration.read(input.adoptedFile), own: OperatorSettings.commandLineValues(layout: layout, input: input))
        let words: [String]
        if let arguments {
            words = arguments
        } else {
            words = (try Files.read(input.dataDirectory + "/postmaster.opts") ?? "").split(separator: "\"").map(String.init)
        }
        var sizes: [String: Int] = try CommandLineFile.next(
            input, version: DataDirectory.version(input.dataDirectory) ?? .oldest, adopted: own)
        for (name, next) in sizes {
            let given: String? = words.last { $0.hasPrefix(name + "=") }.map { String($0.dropFirst(name.count + 1)) }
            sizes[name] = max(next, (given ?? own[name]).flatMap { PostgresParameterRules.number($0, of: name) } ?? 0)
        }
        return sizes
    }
}
