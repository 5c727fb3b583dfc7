import AccessRules
import ClusterModel
import Host

/// What the cluster wants of a server's access rules.
package struct AccessOrder: Sendable, Hashable {
    /// A member's proxy shows no certificate; nil: not known.
    var hasOldProxy: Bool?
    var text: AccessText?
    var mark: String?

    package init(rules: AccessRulesRecord?, hasOldProxy: Bool?) {
        self.hasOldProxy = hasOldProxy
        text = rules?.text
        mark = rules.flatMap { $0.text?.mark(version: $0.version) }
    }
}

/// Puts the cluster's access rules in force on a running server, once PostgreSQL has checked them. A stopped server gets them from
/// `ConfigurationKeeper` before it starts.
actor AccessRuleInstaller: ServerComponent {
    let server: LocalServer
    private let configuration: ConfigurationKeeper
    private var needsReload: Bool = false
    nonisolated var unownedExecutor: UnownedSerialExecutor { server.executor.asUnownedSerialExecutor() }

    init(server: LocalServer, configuration: ConfigurationKeeper) {
        self.server = server
        self.configuration = configuration
    }

    /// Writes a new version of the cluster's rules, and derives pgbastion's block again from the operator's.
    func keep() async throws(BastionError) {
        guard let files = try await runningFiles() else {
            // The server may be between the preparation of its files and its start.
            if let files = try managedFiles() { try await configuration.apply(layout: files.layout) }
            return
        }
        let before: [FileStamp?] = stamps(of: files)
        var rejection: BastionError?
        let due: AccessOrder? = try await configuration.dueRules(in: files)
        do throws(BastionError) {
            if let text = due?.text { try await check(text, in: files) }
        } catch {
            guard error.code == .invalidConfiguration else { throw error }
            rejection = error
            await configuration.reject(mark: due?.mark, because: error)
        }
        try await configuration.apply(layout: files.layout, installing: rejection == nil ? due : nil)
        if stamps(of: files) != before { needsReload = true }
        if needsReload { try await reload() }
    }

    /// Asks PostgreSQL about `text`, and leaves the files as they were. Does nothing where the server does not run.
    func check(_ text: AccessText) async throws(BastionError) {
        if let files = try await runningFiles() { try await check(text, in: files) }
    }

    /// The operator's rules, made to stand alone, as version 1 of the cluster's. They count as applied here, so that an edit made before
    /// they are committed is not overwritten.
    func firstRules() async throws(BastionError) -> AccessText {
        let files: AccessRuleFiles = AccessRuleFiles(input: input, layout: try layout())
        let text: AccessText = try files.lines(of: try files.operatorText()).text
        guard input.managesHBA else { return text }
        guard try await runningFiles() != nil else { throw BastionError(.unavailable, "the server is not set up yet") }
        try await configuration.apply(layout: files.layout, marking: text.mark(version: 1))
        needsReload = true
        return text
    }

    /// nil where the files are not pgbastion's to write, or no server runs.
    private func runningFiles() async throws(BastionError) -> AccessRuleFiles? {
        DataDirectory.hasPostmaster(input.dataDirectory) ? try managedFiles() : nil
    }

    private func managedFiles() throws(BastionError) -> AccessRuleFiles? {
        guard input.managesHBA, DataDirectory.version(input.dataDirectory) != nil else { return nil }
        let layout: ConfigurationLayout = try layout()
        return try LocalConfiguration(input: input, layout: layout, members: []).isInPlace
            ? AccessRuleFiles(input: input, layout: layout) : nil
    }

    private func check(_ text: AccessText, in files: AccessRuleFiles) async throws(BastionError) {
        _ = try files.lines(of: text)
        let loaded: String? = try await loadTime()
        let question: String = AccessErrors.query(version: try version())
        var problem: BastionError?
        do throws(BastionError) {
            try files.beginTrial(of: text)
            problem = AccessErrors.first(in: try await errors(asking: question))
        } catch {
            problem = error
        }
        try files.endTrial()
        // Somebody else's reload may have loaded the trial.
        if try await loadTime() != loaded { try await reload() }
        if let problem { throw problem }
    }

    private func errors(asking question: String) async throws(BastionError) -> [SQLTable] {
        do { return try await session.run(question, within: .seconds(5)) } catch { throw error.error("could not check the access rules") }
    }

    private func reload() async throws(BastionError) {
        let loaded: String? = try await loadTime()
        try await query("SELECT pg_reload_conf()", "reload the access rules")
        needsReload = false
        // The postmaster signals its sessions just before it loads the rules, and accepts no connection in between.
        let deadline: Deadline = .after(.seconds(1))
        while try await loadTime() == loaded, !deadline.isOver { await pause(.milliseconds(2)) }
    }

    private func loadTime() async throws(BastionError) -> String? {
        try await query("SELECT pg_conf_load_time()", "reach the server").value
    }

    private func stamps(of files: AccessRuleFiles) -> [FileStamp?] { [FileStamp(files.layout.hbaFile), FileStamp(files.layout.identFile)] }
}
