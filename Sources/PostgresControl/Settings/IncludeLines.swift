import ClusterModel

/// pgbastion's lines at the end of `postgresql.conf`. The settings file is read last, so nothing in `postgresql.conf` overrides it.
///
/// - Invariant: Every line ends with `LocalConfiguration.includeMark`, by which older versions replace them with their own.
struct IncludeLines: Sendable {
    let input: PostgresSettingsInput
    let configFile: String

    func write() throws(BastionError) {
        let present: [String] = Self.lines(of: try DurableFiles.read(configFile) ?? "")
        let others: [String] = Self.withoutEmptyEnd(present.filter { !$0.trimmedLine.hasSuffix(LocalConfiguration.includeMark) })
        let own: [String] = wanted
        do {
            let text: String = (others + own + [""]).joined(separator: "\n")
            try DurableFiles.update(text, at: configFile, mode: LocalConfiguration.mode(of: configFile))
        } catch {
            // Whoever owns the file may write the lines, and may have written the single one of an older version.
            if Self.withoutEmptyEnd(present).last == requiredSettings { return }
            throw BastionError(
                error.code, "could not write \"\(configFile)\"", detail: error.detail,
                hint: "add these as its last lines:\n" + own.joined(separator: "\n"))
        }
    }

    private var wanted: [String] {
        // A relative path holds wherever the data directory is restored.
        let isInDataDirectory: Bool = DurableFiles.exists(DurableFiles.parent(of: configFile) + "/PG_VERSION")
        let standalone: String = isInDataDirectory ? StandaloneSettings.fileName : input.standaloneFile
        // Safety: on a node that has lost its settings file, a reload must fail instead of ending synchronous replication.
        let settings: String = DurableFiles.exists(input.settingsFile) ? Self.line(path: input.settingsFile) : requiredSettings
        return [Self.line(path: standalone), settings]
    }

    private var requiredSettings: String { Self.line(directive: "include", path: input.settingsFile) }

    private static func line(directive: String = "include_if_exists", path: String) -> String {
        "\(directive) \(SettingsFile.quoted(path)) \(LocalConfiguration.includeMark)"
    }

    /// By bytes: as a `Character`, CR LF is not a line feed.
    private static func lines(of text: String) -> [String] {
        text.utf8.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).map { String(decoding: $0, as: UTF8.self) }
    }

    private static func withoutEmptyEnd(_ lines: [String]) -> [String] { lines.reversed().drop(while: \.isEmpty).reversed() }
}
