import ClusterModel
import Host

/// AG17: a server or a data directory that was there before pgbastion.
actor ConfigurationAdopter: ServerComponent {
    let server: LocalServer
    nonisolated var unownedExecutor: UnownedSerialExecutor { server.executor.asUnownedSerialExecutor() }

    init(server: LocalServer) { self.server = server }

    /// From the running server, which knows best.
    func learnRunning() async throws(BastionError) {
        let names = AdoptedConfiguration.names(major: try version().major) + ["config_file", "hba_file", "ident_file"]
        let list = names.map(ServerWorker.literal).joined(separator: ", ")
        let question: String = "SELECT name, setting, source FROM pg_settings WHERE name IN (\(list))"
        var settings: [String: String] = [:]
        for row in try await query(question, "read the server's settings").rows {
            guard let name = row[0], !AdoptedConfiguration.sizes.contains(name) || row[2] != "configuration file" else { continue }
            settings[name] = row[1]
        }
        let layout = try layout()
        var found = AdoptedConfiguration(
            configFile: settings.removeValue(forKey: "config_file") ?? layout.configFile,
            hbaFile: settings.removeValue(forKey: "hba_file") ?? layout.hbaFile,
            identFile: settings.removeValue(forKey: "ident_file") ?? layout.identFile, settings: settings)
        let locator = AccessFileLocator(input: input, configFile: found.configFile)
        found.namesOwnFiles =
            locator.path(of: "hba_file", standard: "pg_hba.conf") == found.hbaFile
            && locator.path(of: "ident_file", standard: "pg_ident.conf") == found.identFile
        found.foundInRecovery = try await query("SELECT pg_is_in_recovery()", "see whether it is a standby").value == "t"
        try DurableFiles.makeDirectory(input.ownDirectory)
        try found.write(input.adoptedFile)
    }

    /// From the files of a stopped server, unless we wrote to them before. A configuration that PostgreSQL cannot read is
    /// reported here, before anything is changed.
    func learnStopped(_ layout: ConfigurationLayout, dataDirectory: String) async throws(BastionError) {
        guard let text = try Files.read(layout.configFile), !text.contains(LocalConfiguration.includeMark) else { return }
        let names = AdoptedConfiguration.names(major: DataDirectory.version(dataDirectory)?.major ?? 15)
        try await learn(names.filter { !AdoptedConfiguration.sizes.contains($0) }, layout, dataDirectory: dataDirectory)
    }

    /// P01: its primary may still run, so it waits for `failover` like a standby that was found running.
    private func isStandbyOfAnother(_ layout: ConfigurationLayout, dataDirectory: String) -> Bool {
        guard Files.exists(dataDirectory + "/standby.signal"), !Files.exists(input.restoredMark) else { return false }
        let files: [String] = [layout.configFile, dataDirectory + "/postgresql.auto.conf"]
        return files.flatMap { OperatorSettings.entries(of: ["primary_conninfo"], in: $0) }.last?.value.isEmpty == false
    }

    private func learn(_ names: [String], _ layout: ConfigurationLayout, dataDirectory: String) async throws(BastionError) {
        var settings: [String: String] = [:]
        for name in names {
            let result = try await programs.show(setting: name, dataDirectory: dataDirectory, configFile: layout.configFile)
            guard result.succeeded else {
                throw result.error("could not read setting \"\(name)\" from \"\(layout.configFile)\"", code: .invalidConfiguration)
            }
            settings[name] = result.value
        }
        var found = AdoptedConfiguration(
            configFile: layout.configFile, hbaFile: layout.hbaFile, identFile: layout.identFile, settings: settings)
        let earlier: AdoptedConfiguration? = try AdoptedConfiguration.read(input.adoptedFile)
        found.foundInRecovery = earlier?.foundInRecovery ?? (isStandbyOfAnother(layout, dataDirectory: dataDirectory) ? true : nil)
        found.namesOwnFiles = earlier.map(\.namesOwnFiles) ?? true
        try found.write(input.adoptedFile)
    }
}
