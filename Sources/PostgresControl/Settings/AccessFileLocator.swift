import AccessRules
import ClusterModel
import Host

/// Where a configuration puts `pg_hba.conf` and `pg_ident.conf`.
struct AccessFileLocator {
    let input: PostgresSettingsInput
    let configFile: String
    /// A copy that is to replace the data directory.
    var copy: String?

    private var dataDirectory: String { copy ?? input.dataDirectory }

    func path(of name: String, standard: String) -> String {
        let inside: String = dataDirectory + "/" + standard
        let configured: String = configured(name: name) ?? inside
        if Files.exists(configured) { return configured }
        // A server that was started with its configuration directory as `-D` has them there.
        let beside: String = Paths.parent(of: configFile) + "/" + standard
        if configured == inside { return Files.exists(beside) ? beside : inside }
        // A clone's configuration may name a file that only its source has. Safety: otherwise the file in the data directory is a
        // leftover of initdb, which may admit anybody.
        return copy != nil || hasManagedRules ? inside : configured
    }

    /// PostgreSQL's answer. Only a configuration that it rejects, and with which no server starts, is read here.
    func configured(name: String) -> String? {
        if let path = input.configured.path(of: name, configFile: configFile, dataDirectory: dataDirectory, input: input) { return path }
        let entries = [configFile, dataDirectory + "/postgresql.auto.conf"].flatMap { OperatorSettings.entries(of: [name], in: $0) }
        return entries.last.map { $0.value.hasPrefix("/") ? $0.value : dataDirectory + "/" + $0.value }
    }

    private var hasManagedRules: Bool {
        let rules: String = Files.text(of: dataDirectory + "/pg_hba.conf") ?? ""
        return !ManagedBlock.block(of: rules).isEmpty
    }
}
