import ClusterModel
import Host

/// Keeps pgbastion's parts in the operator's configuration files: the include lines and the members' access rules.
actor ConfigurationKeeper: ServerComponent {
    /// What those parts depend on. While it is the same nobody has to read them.
    private struct Snapshot: Hashable {
        let files: [String]
        let stamps: [FileStamp?]
        let members: [String]
        let enforcesTLS: Bool?
    }

    let server: LocalServer
    nonisolated let members: MemberAddresses
    /// The revision of `members` that the running server has been told; nil: not known.
    private var revisionInForce: UInt64?
    /// Of the last settings; nil since the start of this process until there are any.
    private var enforcesTLS: Bool?
    /// The operator's files as they were when our parts stood in them.
    private var kept: Snapshot?
    /// nil since the start of this process until the cluster state is current.
    private var access: AccessOrder?
    /// The version of the cluster's rules that cannot be loaded here.
    private var rejected: (mark: String?, error: BastionError)?
    private let derivedLines: LastResult<LocalConfiguration.Derivation, [String]> = LastResult()
    nonisolated var unownedExecutor: UnownedSerialExecutor { server.executor.asUnownedSerialExecutor() }

    init(server: LocalServer) {
        self.server = server
        members = MemberAddresses(initial: server.input.memberAddresses)
    }

    var areMembersInForce: Bool { revisionInForce == members.revision }

    func set(enforcesTLS: Bool) { self.enforcesTLS = enforcesTLS }

    func set(access: AccessOrder) { self.access = access }

    /// Why the cluster's rules are not in the files.
    var rejection: BastionError? { rejected.flatMap { $0.mark == access?.mark ? $0.error : nil } }

    func reject(mark: String?, because error: BastionError) { rejected = (mark, error) }

    /// The cluster's rules, if this version has not been written yet. A later hand edit therefore stays.
    func dueRules(in files: AccessRuleFiles) throws(BastionError) -> AccessOrder? {
        guard input.managesHBA, let access, access.text != nil, rejection == nil, try files.appliedMark() != access.mark else { return nil }
        return access
    }

    /// A stopped server also gets the cluster's rules, which only pgbastion's parser can check then.
    func apply(layout: ConfigurationLayout) throws(BastionError) {
        let files: AccessRuleFiles = AccessRuleFiles(input: input, layout: layout)
        try files.endTrial()
        var due: AccessOrder? = DataDirectory.hasPostmaster(input.dataDirectory) ? nil : try dueRules(in: files)
        do throws(BastionError) {
            if let text = due?.text { _ = try files.lines(of: text) }
        } catch {
            reject(mark: due?.mark, because: error)
            due = nil
        }
        try apply(layout: layout, installing: due)
    }

    /// - Parameters:
    ///   - order: Its rules replace the operator's.
    ///   - mark: The operator's rules count as this version of the cluster's.
    func apply(layout: ConfigurationLayout, installing order: AccessOrder? = nil, marking mark: String?) throws(BastionError) {
        let files: AccessRuleFiles = AccessRuleFiles(input: input, layout: layout)
        var configuration: LocalConfiguration = configuration(layout)
        configuration.replacement = order?.text
        configuration.mark = mark
        if mark == nil, input.managesHBA { configuration.mark = try files.appliedMark() }
        if let text = order?.text { try files.keepCopies(before: text) }
        // First, so that a file from before a downgrade is never included. A staged copy gets its own before it starts.
        var isInUse: Bool = false
        if DataDirectory.version(input.dataDirectory) != nil { isInUse = try layout == self.layout() }
        if isInUse { try StandaloneSettings(input: input, layout: layout).updateOrDelete() }
        try configuration.apply()
        if isInUse { try ProxyAuthority(input: input, layout: layout).update() }
        if let mark = configuration.mark { try files.remember(mark: mark) }
    }

    func apply(layout: ConfigurationLayout, installing order: AccessOrder?) throws(BastionError) {
        try apply(layout: layout, installing: order, marking: order?.mark)
    }

    func admitMembers() async throws(BastionError) {
        let revision = members.revision
        guard DataDirectory.version(input.dataDirectory) != nil else { return }
        let layout = try layout()
        // A server starts with the rules of its time; files that are not ours wait for the first settings.
        if try configuration(layout).isInPlace {
            try apply(layout: layout)
            if DataDirectory.hasPostmaster(input.dataDirectory) {
                try await query("SELECT pg_reload_conf()", "reload the access rules")
            }
        }
        revisionInForce = revision
    }

    /// Configuration management may write the operator's files anew at any time, without our parts: the line that includes the
    /// settings, and the rules by which members connect.
    func keepConfiguration() async throws(BastionError) {
        if let kept, kept == snapshot(of: kept.files), Files.exists(input.standaloneFile) { return }
        let layout = try layout()
        let files = [layout.configFile, layout.hbaFile, layout.identFile]
        let before = files.map { FileStamp($0) }
        try apply(layout: layout)
        if files.map({ FileStamp($0) }) != before { try await query("SELECT pg_reload_conf()", "reload the configuration") }
        // Which files count is said by two others.
        let sources: [String] = [input.adoptedFile, input.dataDirectory + "/postmaster.opts"]
        // These can turn TLS off, or name a CA.
        let settings: [String] = OperatorSettings.files(from: layout.configFile) + [input.dataDirectory + "/postgresql.auto.conf"]
        kept = snapshot(of: files + sources + settings + [input.settingsFile, input.standaloneFile])
    }

    /// Without it `IncludeLines` makes PostgreSQL reject the configuration, as does the line of an older version.
    func createSettingsFile() throws(BastionError) {
        if !Files.exists(input.settingsFile) { try DurableFiles.write("# not set up yet\n", to: input.settingsFile) }
    }

    private func configuration(_ layout: ConfigurationLayout) -> LocalConfiguration {
        var configuration = LocalConfiguration(input: input, layout: layout, members: members.current, enforcesTLS: enforcesTLS)
        configuration.syncsSlots = DataDirectory.version(input.dataDirectory)?.syncsSlots ?? false
        configuration.hasOldProxy = access?.hasOldProxy
        configuration.derivedLines = derivedLines
        return configuration
    }

    private func snapshot(of files: [String]) -> Snapshot {
        Snapshot(files: files, stamps: files.map { FileStamp($0) }, members: members.current, enforcesTLS: enforcesTLS)
    }
}
