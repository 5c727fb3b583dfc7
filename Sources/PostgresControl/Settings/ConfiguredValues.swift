import ClusterModel
import Host
import Synchronization

/// PostgreSQL's answers about the operator's configuration, kept until one of its files changes.
final class ConfiguredValues: Sendable {
    private struct Question: Hashable {
        let name: String
        let configFile: String
        let dataDirectory: String
    }

    private struct Entry {
        let stamps: [String: FileStamp?]
        let value: String?
    }

    /// Limit: every clone and drill asks about another directory.
    private static let maximumEntries: Int = 64

    private let entries: Mutex<[Question: Entry]> = Mutex([:])
    private let meanings: Mutex<[[String]: String]> = Mutex([:])

    /// The absolute path that `hba_file` or `ident_file` has at the next start; nil if PostgreSQL cannot read the configuration.
    func path(of name: String, configFile: String, dataDirectory: String, input: PostgresSettingsInput) -> String? {
        let question = Question(name: name, configFile: configFile, dataDirectory: dataDirectory)
        if let known = entries.withLock({ $0[question] }), known.stamps.allSatisfy({ FileStamp($0.key) == $0.value }) { return known.value }
        guard Files.isReadable(configFile), Files.mayList(dataDirectory) else { return nil }
        // Taken first, so that an edit meanwhile causes another question.
        let files: [String] =
            OperatorSettings.files(from: configFile) + OperatorSettings.files(from: dataDirectory + "/postgresql.auto.conf")
        var stamps: [String: FileStamp?] = Dictionary(files.map { ($0, FileStamp($0)) }) { first, _ in first }
        let settingsStamp: FileStamp? = FileStamp(input.settingsFile)
        let query = SettingQuery(
            binDirectory: input.binDirectory, dataDirectory: dataDirectory, configFile: configFile,
            overrides: ["data_directory=" + dataDirectory])
        let value: String? = query.value(of: name)
        // The cause may be pgbastion's own file, which otherwise has no say.
        if value == nil { stamps.updateValue(settingsStamp, forKey: input.settingsFile) }
        entries.withLock { entries in
            if entries.count >= Self.maximumEntries { entries = [:] }
            entries[question] = Entry(stamps: stamps, value: value)
        }
        return value
    }

    /// One of `PostgresParameterRules.commandLine` in its usual spelling. PostgreSQL also reads `0454`, `0x12C` and `3e2` as 300.
    func canonical(value: String, of name: String, input: PostgresSettingsInput) -> String {
        if PostgresParameterRules.number(value, of: name).map({ PostgresParameterRules.text($0, of: name) }) == value { return value }
        if let known = meanings.withLock({ $0[[name, value]] }) { return known }
        let meaning: String = SettingQuery(binDirectory: input.binDirectory).meaning(of: value, for: name) ?? value
        meanings.withLock { $0[[name, value]] = meaning }
        return meaning
    }
}
