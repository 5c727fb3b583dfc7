import ClusterModel
import Glibc
import Host

/// Finds PostgreSQL's own words for an error, wherever `logging_collector` and `log_destination` put them, and in any language.
/// They are for people: no decision depends on them alone.
struct ServerLog: Sendable {
    /// Limit: bytes read from the end of a file.
    private static let maximumBytes: Int = 65_536

    let input: PostgresSettingsInput

    private var query: SettingQuery {
        SettingQuery(
            binDirectory: input.binDirectory, dataDirectory: input.dataDirectory,
            configFile: ConfigurationLayout(input, major: DataDirectory.version(input.dataDirectory)?.major ?? 0).configFile,
            locale: input.locale)
    }

    var language: LogLanguage { LogLanguage(server: query) }

    /// The file that the running server writes to. Of several, the one with the most fields.
    var currentFile: String {
        guard let line = Files.text(of: input.dataDirectory + "/current_logfiles")?.split(separator: "\n").last else {
            return input.logFile
        }
        return absolute(path: String(line.drop { $0 != " " }.dropFirst()))
    }

    static func text(of file: String, after offset: Int) -> String {
        guard let end = FileStatus(of: file)?.size, end > offset else { return "" }
        return String(decoding: OpenFile(file)?.read(count: maximumBytes, at: max(offset, end - maximumBytes)) ?? [], as: UTF8.self)
    }

    /// What the logging collector has written of the last start, if that was after `seconds` of the wall clock.
    func collectedText(since seconds: Int) -> String {
        guard let directory = query.value(of: "log_directory").map(absolute) else { return "" }
        let files: [String] = Files.names(in: directory).map { directory + "/" + $0 }.filter { file in
            FileStatus(of: file).map { $0.kind == .file && $0.modified.tv_sec >= seconds } ?? false
        }
        // With `csvlog` or `jsonlog`, the file for `stderr` says only where the log goes.
        let structured: [String] = files.filter { $0.hasSuffix(".json") || $0.hasSuffix(".csv") }
        guard let file = structured.last ?? files.last else { return "" }
        let lines: [Substring] = Self.text(of: file, after: 0).split(separator: "\n")
        // The version in the first message of a start is never translated.
        return lines[(lines.lastIndex { $0.contains(", compiled by ") } ?? 0)...].joined(separator: "\n")
    }

    /// The last message that ended the server.
    static func failure(in log: String, language: LogLanguage = .english) -> String? {
        let entries: [LogEntry] = entries(in: log, language: language)
        guard let fatal = entries.lastIndex(where: { $0.severity == .fatal && !$0.isOfSessionOrReceiver }) else { return nil }
        let reason: String = entries[fatal].text
        // For a configuration file, an earlier message says what is wrong with it. Where it is follows in a line of its own.
        let earlier = entries[..<fatal].reversed().prefix { $0.severity != .fatal }
        guard reason.contains(".conf"), let cause = earlier.first(where: { language.isTranslated || $0.severity == .log }) else {
            return reason
        }
        return "\(reason): \(language.isTranslated ? ServerMessage.withoutQuotedWords(translated: cause.text) : cause.text)"
    }

    /// The last error of the WAL receiver. A translated line of `stderr` does not show whose it is.
    static func replicationError(in log: String, language: LogLanguage = .english) -> String? {
        let phrases: [String] = ["primary server", "WAL stream", "primary and standby", "of the primary"]
        return entries(in: log, language: language).last { entry in
            guard entry.severity == .fatal else { return false }
            return entry.backendType.map { $0 == "walreceiver" }
                ?? (language.isTranslated || phrases.contains { entry.message.contains($0) })
        }?.text
    }

    private static func entries(in log: String, language: LogLanguage) -> [LogEntry] {
        log.split(separator: "\n").compactMap { LogEntry(line: $0, language: language) }
    }

    private func absolute(path: String) -> String { path.hasPrefix("/") ? path : input.dataDirectory + "/" + path }
}
