import ClusterModel
import Host

/// Where the operator's configuration files lie (AG17).
struct ConfigurationLayout: Sendable, Hashable {
    var configFile: String
    var hbaFile: String
    var identFile: String

    /// Explicit paths first; then what an adopted server ran with; then what the last start named (`postmaster.opts`); then
    /// the data directory; then Debian's place when the data directory has no configuration.
    ///
    /// - Parameter copy: Another copy of the data directory that is to take its place, for example one being cloned.
    init(_ input: PostgresSettingsInput, major: Int, copy: String? = nil) {
        let final = input.dataDirectory
        let inside = copy ?? final
        let adopted = ConfigurationLayout.adopted(input)
        configFile = input.configFile ?? adopted?.configFile ?? ConfigurationLayout.configFile(final, inside: inside, major: major)
        let file = ConfigurationFile(configFile, dataDirectory: inside)
        hbaFile = input.hbaFile ?? adopted?.hbaFile ?? file.path(of: "hba_file", standard: "pg_hba.conf")
        identFile = input.identFile ?? adopted?.identFile ?? file.path(of: "ident_file", standard: "pg_ident.conf")
        if let copy { self = moved(from: final, to: copy) }
    }

    private static func adopted(_ input: PostgresSettingsInput) -> AdoptedConfiguration? {
        do {
            guard let adopted = try AdoptedConfiguration.read(input.adoptedFile), Files.exists(adopted.configFile),
                !adopted.configFile.hasPrefix(input.dataDirectory + "/")
            else { return nil }
            return adopted
        } catch {
            return nil
        }
    }

    private static func configFile(_ final: String, inside: String, major: Int) -> String {
        let standard = inside + "/postgresql.conf"
        if let named = namedAtLastStart(final), named != final + "/postgresql.conf", Files.exists(named) { return named }
        let debian = "/etc/postgresql/\(major)/\(Paths.name(of: final))/postgresql.conf"
        let useDebian =
            !Files.exists(standard) && Files.exists(debian) && Files.exists(inside + "/PG_VERSION")
        return useDebian ? debian : standard
    }

    /// `config_file` of the command line that PostgreSQL itself noted, in the form `"-c" "config_file=PATH"`.
    private static func namedAtLastStart(_ dataDirectory: String) -> String? {
        do {
            guard let text = try Files.read(dataDirectory + "/postmaster.opts") else { return nil }
            let mark = "config_file="
            let words = text.split(separator: "\"").filter { $0.hasPrefix(mark) || $0.hasPrefix("--" + mark) }
            return words.last.flatMap { word in word.firstIndex(of: "=").map { String(word[word.index(after: $0)...]) } }
        } catch {
            return nil
        }
    }

    /// The same files of another copy of the data directory.
    func moved(from old: String, to new: String) -> ConfigurationLayout {
        func moved(_ path: String) -> String {
            // A copy that is made in the old directory itself is no part of it.
            path.hasPrefix(old + "/") && !path.hasPrefix(new + "/") ? new + path.dropFirst(old.count) : path
        }
        var copy = self
        copy.configFile = moved(configFile)
        copy.hbaFile = moved(hbaFile)
        copy.identFile = moved(identFile)
        return copy
    }
}

/// The two settings of a configuration file that say where other files lie. Debian's file names both.
private struct ConfigurationFile {
    let path: String
    let dataDirectory: String
    private var text = SettingsText("")

    init(_ path: String, dataDirectory: String) {
        self.path = path
        self.dataDirectory = dataDirectory
        // Whoever writes to the file will say what is wrong with it.
        do { text = try SettingsText(file: path) } catch { return }
    }

    /// PostgreSQL looks in the data directory when the file names no place; a file beside the configuration file is meant
    /// when only that one exists.
    func path(of name: String, standard: String) -> String {
        if let value = text.value(of: name), value.hasPrefix("/") { return value }
        let beside = Paths.parent(of: path) + "/" + standard
        let inside = dataDirectory + "/" + standard
        return !Files.exists(inside) && Files.exists(beside) ? beside : inside
    }
}
