import Host

/// Whether the operator's own configuration files say something about a setting. Files that they include count as well; our own one
/// and `postgresql.auto.conf` are not among them.
///
/// - Source: PostgreSQL manual, "Setting Parameters", "Managing Configuration File Contents".
enum OperatorSettings {
    /// PostgreSQL's own limit of included files within each other.
    private static let depth = 10

    /// In a file, or by ALTER SYSTEM.
    static func decideAboutTLS(_ layout: ConfigurationLayout, _ input: PostgresSettingsInput) -> Bool {
        [layout.configFile, input.dataDirectory + "/postgresql.auto.conf"].contains { mention(SettingsApplier.encryptionNames, in: $0) }
    }

    static func mention(_ names: Set<String>, in file: String) -> Bool { !entries(of: names, in: file).isEmpty }

    /// The operator's values for `PostmasterCommand.ownedDefaults`, which count while the cluster has none.
    struct CommandLineValues: Sendable {
        /// From `postgresql.conf` and the files that it includes.
        let configured: [String: String]
        /// From `ALTER SYSTEM`.
        let altered: [String: String]
    }

    static func commandLineValues(layout: ConfigurationLayout, input: PostgresSettingsInput) -> CommandLineValues {
        func values(in file: String) -> [String: String] {
            let found: [Entry] = entries(of: Set(PostmasterCommand.ownedDefaults.keys), in: file)
            return Dictionary(found.map { ($0.name, $0.value) }) { _, last in last }
        }
        return CommandLineValues(
            configured: values(in: layout.configFile), altered: values(in: input.dataDirectory + "/postgresql.auto.conf"))
    }

    struct Entry: Sendable {
        var name: String
        var value: String
        var file: String
    }

    /// In the order in which they are written; the last one counts.
    static func entries(of names: Set<String>, in file: String, depth: Int = depth) -> [Entry] {
        guard depth > 0 else { return [] }
        let text: SettingsText
        do { text = try SettingsText(file: file) } catch { return [] }
        return text.lines.flatMap { line -> [Entry] in
            guard let (name, value) = line.setting, !line.text.hasSuffix(LocalConfiguration.includeMark) else { return [] }
            let own: [Entry] = names.contains(name) ? [Entry(name: name, value: value, file: file)] : []
            switch name {
            case "include", "include_if_exists": return own + entries(of: names, in: path(value, beside: file), depth: depth - 1)
            case "include_dir":
                let folder = path(value, beside: file)
                return own + files(in: folder).flatMap { entries(of: names, in: "\(folder)/\($0)", depth: depth - 1) }
            default: return own
            }
        }
    }

    private static func path(_ text: String, beside file: String) -> String {
        text.hasPrefix("/") ? text : Paths.parent(of: file) + "/" + text
    }

    private static func files(in folder: String) -> [String] {
        Files.names(in: folder).filter { $0.hasSuffix(".conf") && !$0.hasPrefix(".") }
    }
}
