import ClusterModel
import Host

/// Where the operator's configuration files lie (AG17).
struct ConfigurationLayout: Sendable, Hashable {
    var configFile: String
    var hbaFile: String
    var identFile: String

    /// The configuration file: an explicit path first; then what an adopted server ran with; then what the last start named
    /// (`postmaster.opts`); then the data directory; then Debian's place. PostgreSQL says where the other two files are.
    ///
    /// - Parameter copy: Another copy of the data directory that is to take its place, for example one being cloned.
    init(_ input: PostgresSettingsInput, major: Int, copy: String? = nil) {
        let final = input.dataDirectory
        let adopted = ConfigurationLayout.adopted(input)
        let external = adopted.flatMap { $0.configFile.hasPrefix(final + "/") ? nil : $0 }
        configFile = input.configFile ?? external?.configFile ?? ConfigurationLayout.configFile(final, inside: copy ?? final, major: major)
        let pinned = adopted?.namesOwnFiles.map { $0 ? nil : copy == nil ? adopted : external } ?? external
        let locator = AccessFileLocator(input: input, configFile: configFile, copy: copy)
        hbaFile = input.hbaFile ?? pinned?.hbaFile ?? locator.path(of: "hba_file", standard: "pg_hba.conf")
        identFile = input.identFile ?? pinned?.identFile ?? locator.path(of: "ident_file", standard: "pg_ident.conf")
        if let copy { self = moved(from: final, to: copy) }
    }

    private static func adopted(_ input: PostgresSettingsInput) -> AdoptedConfiguration? {
        do {
            return try AdoptedConfiguration.read(input.adoptedFile).flatMap { Files.exists($0.configFile) ? $0 : nil }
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
