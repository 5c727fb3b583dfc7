import ClusterModel

/// Keeps pgbastion's parts in the operator's configuration files: the include line and the members' access rules.
actor ConfigurationKeeper: ServerComponent {
    /// What those parts depend on. While it is the same nobody has to read them.
    private struct Snapshot: Hashable {
        let files: [String]
        let stamps: [FileStamp?]
        let members: [String]
        let enforcesTLS: Bool?
    }

    let server: LocalServer
    private var members: [String]
    /// The addresses that the running server has been told; nil: not known.
    private var membersInForce: [String]?
    /// Of the last settings; nil since the start of this process until there are any.
    private var enforcesTLS: Bool?
    /// The operator's files as they were when our parts stood in them.
    private var kept: Snapshot?
    nonisolated var unownedExecutor: UnownedSerialExecutor { server.executor.asUnownedSerialExecutor() }

    init(server: LocalServer) {
        self.server = server
        members = server.input.memberAddresses
    }

    var areMembersInForce: Bool { membersInForce == members }

    func set(members: [String]) { self.members = members }

    func set(enforcesTLS: Bool) { self.enforcesTLS = enforcesTLS }

    func apply(layout: ConfigurationLayout) throws(BastionError) { try configuration(layout).apply() }

    func admitMembers() async throws(BastionError) {
        let wanted = members
        guard DataDirectory.version(input.dataDirectory) != nil else { return }
        let configuration = configuration(try layout())
        // A server starts with the rules of its time; files that are not ours wait for the first settings.
        if try configuration.isInPlace {
            try configuration.apply()
            if DataDirectory.hasPostmaster(input.dataDirectory) {
                try await query("SELECT pg_reload_conf()", "reload the access rules")
            }
        }
        membersInForce = wanted
    }

    /// Configuration management may write the operator's files anew at any time, without our parts: the line that includes the
    /// settings, and the rules by which members connect.
    func keepConfiguration() async throws(BastionError) {
        if let kept, kept == snapshot(of: kept.files) { return }
        let layout = try layout()
        let files = [layout.configFile, layout.hbaFile, layout.identFile]
        let before = files.map { FileStamp($0) }
        try configuration(layout).apply()
        if files.map({ FileStamp($0) }) != before { try await query("SELECT pg_reload_conf()", "reload the configuration") }
        // Which files count is said by two others.
        kept = snapshot(of: files + [input.adoptedFile, input.dataDirectory + "/postmaster.opts"])
    }

    /// PostgreSQL rejects a configuration whose included file is missing.
    func createSettingsFile() throws(BastionError) {
        if !DurableFiles.exists(input.settingsFile) { try DurableFiles.write("# not set up yet\n", to: input.settingsFile) }
    }

    private func configuration(_ layout: ConfigurationLayout) -> LocalConfiguration {
        var configuration = LocalConfiguration(input: input, layout: layout, members: members, enforcesTLS: enforcesTLS)
        configuration.syncsSlots = DataDirectory.version(input.dataDirectory)?.syncsSlots ?? false
        return configuration
    }

    private func snapshot(of files: [String]) -> Snapshot {
        Snapshot(files: files, stamps: files.map { FileStamp($0) }, members: members, enforcesTLS: enforcesTLS)
    }
}
