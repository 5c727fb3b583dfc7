/// What is needed to read a log in the language of `lc_messages`.
struct LogLanguage: Sendable, Hashable {
    static let english: LogLanguage = LogLanguage(fatal: "FATAL", isTranslated: false)

    /// The name of the severity `FATAL`.
    let fatal: String
    let isTranslated: Bool
}

extension LogLanguage {
    /// PostgreSQL names it itself, when it refuses a setting that does not exist.
    ///
    /// - Parameter server: Asks about the server's configuration.
    init(server: SettingQuery) {
        let overrides: [String] = ["lc_messages=" + (server.value(of: "lc_messages") ?? ""), "no_such_setting=0"]
        let probe = SettingQuery(binDirectory: server.binDirectory, overrides: overrides, locale: server.locale)
        guard case .rejected(let lines) = probe.ask(for: "port"), let line = lines.last, let separator = line.firstRange(of: ":  "),
            let word = line[..<separator.lowerBound].split(separator: " ").last, line.contains("no_such_setting")
        else {
            self = .english
            return
        }
        self.init(fatal: String(word), isTranslated: !line.contains("unrecognized configuration parameter"))
    }
}
