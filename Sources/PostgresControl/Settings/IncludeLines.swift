import ClusterModel
import Host

/// pgbastion's lines at the end of `postgresql.conf`. The settings file is read last, so nothing in `postgresql.conf` overrides it.
///
/// - Invariant: Every line ends with `LocalConfiguration.includeMark`, by which older versions replace them with their own.
struct IncludeLines: Sendable {
    let input: PostgresSettingsInput
    let configFile: String

    func write() throws(BastionError) {
        var present: SettingsText = try SettingsText(file: configFile)
        let own: [String] = wanted
        do {
            try SettingsText.edit(file: configFile) { text in
                text.deleteLines { $0.text.hasSuffix(LocalConfiguration.includeMark) }
                text.deleteEmptyLinesAtEnd()
                for line in own { text.append(line: line) }
            }
        } catch {
            // Whoever owns the file may write the lines, and may have written the single one of an older version.
            present.deleteEmptyLinesAtEnd()
            if present.lines.last?.text == requiredSettings { return }
            throw BastionError(
                error.code, "could not write \"\(configFile)\"", detail: error.detail,
                hint: "add these as its last lines:\n" + own.joined(separator: "\n"))
        }
    }

    private var wanted: [String] {
        // A relative path holds wherever the data directory is restored.
        let isInDataDirectory: Bool = Files.exists(Paths.parent(of: configFile) + "/PG_VERSION")
        let standalone: String = isInDataDirectory ? StandaloneSettings.fileName : input.standaloneFile
        // Safety: on a node that has lost its settings file, a reload must fail instead of ending synchronous replication.
        let settings: String = Files.exists(input.settingsFile) ? Self.line(path: input.settingsFile) : requiredSettings
        return [Self.line(path: standalone), settings]
    }

    private var requiredSettings: String { Self.line(directive: "include", path: input.settingsFile) }

    private static func line(directive: String = "include_if_exists", path: String) -> String {
        "\(directive) \(SettingsText.quoted(path)) \(LocalConfiguration.includeMark)"
    }
}
