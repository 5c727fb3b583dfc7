import ClusterModel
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

    static func isOn(value: String?) -> Bool { ["on", "true", "yes", "1"].contains(value?.lowercased() ?? "") }

    static func mention(_ names: Set<String>, in file: String) -> Bool { !entries(of: names, in: file).isEmpty }

    /// The operator's values for `PostgresParameterRules.commandLine`, which count while the cluster has none.
    struct CommandLineValues: Sendable {
        /// From `postgresql.conf` and the files that it includes.
        let configured: [String: String]
        /// From `ALTER SYSTEM`.
        let altered: [String: String]
    }

    static func commandLineValues(layout: ConfigurationLayout, input: PostgresSettingsInput) -> CommandLineValues {
        func values(in file: String) -> [String: String] {
            let found: [Entry] = entries(of: Set(PostgresParameterRules.commandLine), in: file)
            return Dictionary(found.map { ($0.name, input.configured.canonical(value: $0.value, of: $0.name, input: input)) }) { $1 }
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
    static func entries(of names: Set<String>, in file: String) -> [Entry] {
        var found: [Entry] = []
        walk(file: file, depth: depth, onPath: { _ in }, onEntry: { if names.contains($0.name) { found.append($0) } })
        return found
    }

    /// Every file and directory that PostgreSQL would look at, also those that do not exist.
    static func files(from file: String) -> [String] {
        var paths: [String] = []
        walk(file: file, depth: depth, onPath: { paths.append($0) }, onEntry: { _ in })
        return paths
    }

    private static func walk(file: String, depth: Int, onPath: (String) -> Void, onEntry: (Entry) -> Void) {
        guard depth >= 0 else { return }
        onPath(file)
        let text: SettingsText
        do { text = try SettingsText(file: file) } catch { return }
        for line in text.lines {
            guard let (name, value) = line.setting, !line.text.hasSuffix(LocalConfiguration.includeMark) else { continue }
            onEntry(Entry(name: name, value: value, file: file))
            guard ["include", "include_if_exists", "include_dir"].contains(name) else { continue }
            let place = path(value, beside: file)
            if name == "include_dir" { onPath(place) }
            for included in name == "include_dir" ? files(in: place).map({ "\(place)/\($0)" }) : [place] {
                walk(file: included, depth: depth - 1, onPath: onPath, onEntry: onEntry)
            }
        }
    }

    private static func path(_ text: String, beside file: String) -> String {
        text.utf8.first == UInt8(ascii: "/") ? text : Paths.parent(of: file) + "/" + text
    }

    private static func files(in folder: String) -> [String] {
        Files.names(in: folder).filter { $0.utf8.reversed().starts(with: ".conf".utf8.reversed()) && $0.utf8.first != UInt8(ascii: ".") }
            .sorted { $0.utf8.lexicographicallyPrecedes($1.utf8) }
    }
}
