import ClusterModel
import DataCore
import Host

/// Writes the managed settings, and verifies that the server has applied them.
actor SettingsApplier: ServerComponent {
    let server: LocalServer
    private let configuration: ConfigurationKeeper
    private let adopter: ConfigurationAdopter
    private let slotCopies: LogicalSlotCopies
    /// `synchronous_standby_names` as the running server has them from here; nil: not known.
    private var shownNames: String?
    nonisolated var unownedExecutor: UnownedSerialExecutor { server.executor.asUnownedSerialExecutor() }

    init(server: LocalServer, configuration: ConfigurationKeeper, adopter: ConfigurationAdopter, slotCopies: LogicalSlotCopies) {
        self.server = server
        self.configuration = configuration
        self.adopter = adopter
        self.slotCopies = slotCopies
    }

    /// AG14: the server is stopped; its next start is as a standby.
    func prepareStandby(_ settings: ManagedSettings) async throws(BastionError) {
        try requireStopped()
        try requireRecovered()
        if let upstream = settings.upstream {
            let keepsCopies: Bool = settings.carriesSlots == true && !upstream.isOutside
            try await slotCopies.deleteSlotsAfterDemotion(keepsCopies: keepsCopies, version: try version())
        } else {
            try await slotCopies.recordSlotsOfFormerPrimary()
        }
        // On a replica nothing advances its xmin, which `hot_standby_feedback` would impose on the primary.
        if let slot = try version().conflictDetectionSlot {
            try TreeDeleter(input).delete(slot: slot, dataDirectory: input.dataDirectory, reason: "a slot of a former primary")
        }
        let layout = try layout()
        try await adopter.learnStopped(layout, dataDirectory: input.dataDirectory)
        try await writeWhileStopped(settings)
        try DurableFiles.update("", at: input.standbySignal)
        try DurableFiles.flushDirectory(input.dataDirectory)
    }

    /// The only start without `standby.signal`: the primary under its lease, after a crash or a clean stop.
    func prepareInPlaceStart(_ settings: ManagedSettings) async throws(BastionError) {
        try requireRecovered()
        try await adopter.learnStopped(try layout(), dataDirectory: input.dataDirectory)
        try await writeWhileStopped(settings)
        try DurableFiles.remove(input.standbySignal)
    }

    /// Succeeds when a new session shows the settings. The files need not outlast a power loss: each start writes them anew.
    func applySettings(_ settings: ManagedSettings) async throws(BastionError) {
        let check: StreamCheck = StreamCheck(session: session, input: try await resolvedInput(for: settings))
        try await check.requireReconnection(settings: settings, version: try version())
        let file = try await write(try await usable(settings, checksValues: false), lasting: false)
        try await dropOverrides(file)
        let names = settings.synchronousStandbyNames
        let namesStandbys = names != shownNames && settings.upstream == nil && !names.isEmpty
        try await reload(file, tolerating: SlotSettings.tolerated.union(settings.parameters.keys))
        if namesStandbys { try await promptStandbys() }
        shownNames = names
    }

    /// Whoever is named confirms commits from its next answer on, and a standby that has everything answers nothing for seconds. A record
    /// makes it answer, so that commits which waited under the old names go on.
    private func promptStandbys() async throws(BastionError) {
        try await query(
            "SELECT CASE WHEN NOT pg_is_in_recovery() THEN pg_logical_emit_message(true, 'pgbastion', '') END",
            "write a record for the standbys")
    }

    // MARK: - Parts

    /// Safety: the agent's facts may be older than a restore, and our settings would replace those of the restore.
    private func requireRecovered() throws(BastionError) {
        guard Files.exists(input.dataDirectory + "/recovery.signal") else { return }
        throw BastionError(.preconditionFailed, "could not start \"\(input.dataDirectory)\": its archive recovery is not finished")
    }

    private func writeWhileStopped(_ settings: ManagedSettings) async throws(BastionError) {
        try requireStopped()
        shownNames = nil
        try removeOverrides(try await write(try await usable(settings, checksValues: true), lasting: true))
    }

    private func usable(_ settings: ManagedSettings, checksValues: Bool) async throws(BastionError) -> ManagedSettings {
        var settings = settings
        settings.parameters = await input.parameters.usable(
            settings.parameters, by: programs, major: try version().major, checksValues: checksValues)
        return settings
    }

    private func removeOverrides(_ file: SettingsFile) throws(BastionError) {
        try AutoConfiguration.delete(Set(file.settings.keys), in: input.dataDirectory)
    }

    private var autoFile: String { input.dataDirectory + "/postgresql.auto.conf" }

    /// Writes the settings file and our parts of the operator's files.
    ///
    /// - Parameter lasting: The next thing that reads them is a start, perhaps after a power loss.
    func write(_ settings: ManagedSettings, lasting: Bool) async throws(BastionError) -> SettingsFile {
        if settings.receivesWAL { try await slotCopies.recordTimeline() }
        var settings = settings
        if settings.carriesSlots == nil {
            settings.carriesSlots = SlotSettings.areCarried(by: try Files.read(input.settingsFile) ?? "")
        }
        var own = try await encryptionSettings(settings).merging(keptForArchive(settings)) { own, _ in own }
        own[SettingsFile.memberSetting] = settings.applicationName
        input.keptStream.value = nil
        let file = SettingsFile(settings, input: try await resolvedInput(for: settings), version: try version(), own: own)
        try input.readBack.verify(settings: file.settings, input: input)
        await configuration.set(enforcesTLS: settings.enforcesTLS == true)
        // Closed first and opened last: no moment with a password and without the settings that belong to it.
        if settings.upstream == nil { try store.writePassfiles(forReceiver: false, lasting: lasting) }
        let lastLines: String = try ProxyAuthority.presentLine(input: input) + ArchiverHold(input: input).line()
        try DurableFiles.update(file.text + lastLines, at: input.settingsFile, lasting: lasting)
        try CommandLineFile.write(settings.parameters, input)
        if settings.parameters["archive_mode"] != nil { try DurableFiles.remove(input.restoredMark) }
        try await configuration.apply(layout: try layout())
        if settings.upstream != nil { try store.writePassfiles(forReceiver: true, lasting: lasting) }
        return file
    }

    private func resolvedInput(for settings: ManagedSettings) async throws(BastionError) -> PostgresSettingsInput {
        guard let upstream = settings.upstream, !upstream.isOutside, try version().syncsSlots else { return input }
        var resolved: PostgresSettingsInput = input
        resolved.database = await databaseInUse(upstream: upstream)
        return resolved
    }

    /// For `primary_conninfo`, which has no fallback. A running replica has the same databases as its upstream.
    private func databaseInUse(upstream: PostgresEndpoint) async -> String {
        guard input.database != DatabaseChoice.standard else { return input.database }
        guard DataDirectory.hasPostmaster(input.dataDirectory) else {
            return await SourceServer(endpoint: upstream, input: input).database()
        }
        do {
            return try await query("SELECT current_database()", "ask for the database").value ?? input.database
        } catch {
            return input.database
        }
    }

    /// `ALTER SYSTEM RESET` for names that `postgresql.auto.conf` would override: PostgreSQL's lock keeps an operator's change
    /// at the same moment. Where that is not allowed (`allow_alter_system`, a file with errors), nobody else changes the file.
    private func dropOverrides(_ file: SettingsFile) async throws(BastionError) {
        for name in try SettingsText(file: autoFile).names.intersection(file.settings.keys).sorted() {
            let quoted = name.filter { $0.isLetter || $0.isNumber || $0 == "_" || $0 == "." }
            do {
                _ = try await session.run("ALTER SYSTEM RESET \(quoted)", within: .seconds(5))
            } catch {
                guard error.kind == .refused else {
                    throw error.error("could not reset setting \"\(quoted)\" of postgresql.auto.conf")
                }
                return try removeOverrides(file)
            }
        }
    }

    /// Reloads, and waits until a new session shows the fingerprint of the file and the settings that decide.
    ///
    /// - Parameter tolerated: Managed parameters of the cluster: PostgreSQL kept their old values, which `pgconfig diff` shows,
    ///   and nothing that fences or promotes may wait for them.
    func reload(_ file: SettingsFile, tolerating tolerated: Set<String> = []) async throws(BastionError) {
        // After a syntax error or an unknown name PostgreSQL applies no line at all.
        let reloaded: SQLTable = try await query(
            "SELECT pg_reload_conf() WHERE EXISTS (SELECT FROM pg_file_settings WHERE applied)", "reload the settings")
        guard !reloaded.rows.isEmpty else {
            throw BastionError(
                .invalidConfiguration, "could not reload PostgreSQL's configuration files",
                detail: try await fileErrors(anywhere: true).map(\.message).joined(separator: "; "),
                hint: "correct the file; the reload is retried automatically")
        }
        let deadline = Deadline.after(.seconds(5))
        while true {
            if try await newSessionShows(file) { break }
            guard !deadline.isOver else { throw notTaken(try await fileErrors(anywhere: true).map(\.message)) }
            await pause(.milliseconds(2))
        }
        // PostgreSQL applies what it can; the fingerprint alone does not prove that every line was good.
        let refused = try await fileErrors(anywhere: false).filter { !tolerated.contains($0.name) }
        if !refused.isEmpty { throw notTaken(refused.map(\.message)) }
    }

    private func newSessionShows(_ file: SettingsFile) async throws(BastionError) -> Bool {
        let question = """
            SELECT current_setting('\(SettingsFile.fingerprintSetting)', true),
              current_setting('synchronous_standby_names'), current_setting('primary_conninfo'),
              current_setting('primary_slot_name')
            """
        let input = self.input
        let fresh = SQLSession(label: "reload") { LocalConnection.parameters(input) }
        do {
            let row = try await fresh.run(question, within: .seconds(2)).first?.rows.first
            await fresh.close()
            let decisive = ["synchronous_standby_names", "primary_conninfo", "primary_slot_name"]
            return row == [file.fingerprint] + decisive.map { file.settings[$0] }
        } catch {
            throw error.error("could not read the settings of a new session")
        }
    }

    /// PostgreSQL's errors for the configuration files; values stay out, since a connection string may be one.
    ///
    /// - Parameter anywhere: false looks at our own file only.
    private func fileErrors(anywhere: Bool) async throws(BastionError) -> [(name: String, message: String)] {
        let place = anywhere ? "true" : "f.sourcefile = \(ServerWorker.literal(input.settingsFile))"
        return try await query(
            """
            SELECT f.name, concat(f.error, ' "' || f.name || '"', ' in file "' || f.sourcefile || '" line ' || f.sourceline)
            FROM pg_file_settings f
            WHERE f.error IS NOT NULL AND \(place)
              AND NOT EXISTS (SELECT FROM pg_settings s WHERE s.name = f.name AND s.pending_restart)
            ORDER BY f.seqno
            """, "read the errors of the settings files"
        ).rows.map { (name: $0[0] ?? "", message: $0[1] ?? "") }
    }

    private func notTaken(_ errors: [String]) -> BastionError {
        BastionError(
            .failed, "could not apply the settings of \"\(input.settingsFile)\"",
            detail: errors.isEmpty ? "another file overrides them" : errors.joined(separator: "; "),
            hint: "compare with the view pg_file_settings")
    }

    /// The first checkpoint after a promotion would remove the segments that `WALArchiver` is about to look for.
    private func keptForArchive(_ settings: ManagedSettings) throws(BastionError) -> [String: String] {
        let implied = ArchivePolicy(mode: "on", command: settings.parameters["archive_command"] ?? "", library: "").impliedRestoreCommand
        let command = settings.parameters["restore_command"] ?? input.methodRestoreCommand ?? implied ?? ""
        guard !command.isEmpty, !OperatorSettings.mention(["wal_keep_size"], in: try layout().configFile) else { return [:] }
        return ["wal_keep_size": "128MB"]
    }

    static let encryptionNames: Set<String> = ["ssl", "ssl_cert_file", "ssl_key_file"]

    /// What turns it on with the node's own certificate; nothing where somebody decided about it, in a file or for the whole cluster,
    /// and where the server could not start with it.
    private func encryptionSettings(_ settings: ManagedSettings) async throws(BastionError) -> [String: String] {
        guard let own = input.certificate, Files.exists(own.certificate), Files.exists(own.key) else { return [:] }
        let layout = try layout()
        guard SettingsApplier.encryptionNames.isDisjoint(with: settings.parameters.keys),
            !OperatorSettings.decideAboutTLS(layout, input)
        else { return [:] }
        // A server that was built without OpenSSL does not start with it.
        let usable = await input.parameters.usable(
            ["ssl": "on"], by: programs, major: try version().major, checksValues: true)
        return usable.isEmpty ? [:] : ["ssl": "on", "ssl_cert_file": own.certificate, "ssl_key_file": own.key]
    }

    /// After the certificate was renewed. A server that does not run reads it when it starts.
    func readCertificateAgain() async throws(BastionError) {
        // Safety: a reload without the settings file would end synchronous replication.
        guard DataDirectory.hasPostmaster(input.dataDirectory), Files.exists(input.settingsFile) else { return }
        try await query("SELECT pg_reload_conf()", "have the server read its new certificate")
    }
}
