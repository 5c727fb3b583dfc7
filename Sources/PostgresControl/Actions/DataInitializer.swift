import ClusterModel
import Host

/// Creates the first data directory, by initdb or from a backup.
actor DataInitializer: ServerComponent {
    let server: LocalServer
    private let configuration: ConfigurationKeeper
    nonisolated var unownedExecutor: UnownedSerialExecutor { server.executor.asUnownedSerialExecutor() }

    init(server: LocalServer, configuration: ConfigurationKeeper) {
        self.server = server
        self.configuration = configuration
    }

    /// AG4: initdb, or a backup (`postgresql.bootstrap`), into a directory beside the final one, which then gets its name at once. A data
    /// directory that is there already is kept.
    func initialize(_ reporter: JobReporter) async throws(BastionError) -> PostgresOutcome {
        switch DataDirectory.state(input.dataDirectory) {
        case .present:
            guard DataDirectory.version(input.dataDirectory) != nil else {
                throw BastionError(
                    .preconditionFailed, "cannot initialise \"\(input.dataDirectory)\": it holds other files")
            }
            return .done
        case .missing, .empty: break
        }
        if let plan = input.restorePlan {
            var restore = DataRestore(input, plan: plan)
            restore.keepsArchiving = false
            return .recovered(try await restore.intoDataDirectory(reporter: reporter))
        }
        guard let staged = try StagedDirectory(input) else { return .done }
        try await staged.fill { () throws(BastionError) in try await makeNew(staged.path, walDirectory: staged.walDirectory) }
        return .done
    }

    func recover(_ request: RecoveryRequest, _ reporter: JobReporter) async throws(BastionError) -> PostgresOutcome {
        guard DataDirectory.state(input.dataDirectory) != .present, request.allowsTarget, let plan = input.restorePlan else {
            return try await RestoredData(input: input).recover(request, reporter: reporter).map { .recovered($0) } ?? .done
        }
        guard plan.target == .latest || request.isAccepted == true else {
            try DurableFiles.write("", to: input.doubtMark, lasting: false)
            throw BastionError(
                .preconditionFailed,
                "cannot restore the data: postgresql.bootstrap.recovery_target may be left over from an earlier recovery",
                detail: "the target \(plan.target.text) leaves out every later commit in the WAL archive",
                hint: "remove it and restart the daemon, or confirm it with `pgbastion resume --accept-primary \(input.nodeName)`")
        }
        try DurableFiles.remove(input.doubtMark)
        var restore = DataRestore(input, plan: plan)
        restore.expectedSystemIdentifier = request.systemIdentifier
        restore.fallbackRestoreCommand = request.restoreCommand
        restore.servedTimelines = request.servedTimelines ?? []
        return .recovered(try await restore.intoDataDirectory(reporter: reporter))
    }

    private func makeNew(_ temporary: String, walDirectory: String?) async throws(BastionError) {
        let result = try await programs.run(
            "initdb",
            [
                "-D", temporary, "-U", input.superuser, "--data-checksums", "--auth-local=peer",
                "--auth-host=scram-sha-256", "--encoding=UTF8", "--locale=\(input.locale)",
            ] + input.initdbOptions + (walDirectory.map { ["--waldir=" + $0] } ?? []), within: .seconds(300))
        guard result.succeeded else {
            var error: BastionError = result.error("could not initialise \"\(input.dataDirectory)\"")
            guard !input.initdbOptions.isEmpty else { throw error }
            (error.code, error.hint) = (.invalidConfiguration, "check postgresql.initdb, then restart the daemon")
            throw error
        }
        try await input.postInit?.run(on: temporary, input: input)
        let major = DataDirectory.version(temporary)?.major ?? 0
        let layout = ConfigurationLayout(input, major: major, copy: temporary)
        try await configuration.createSettingsFile()
        try await configuration.apply(layout: layout)
        try admitClients(layout: layout)
    }

    /// initdb admits clients of this machine only, but they come through the proxies of other nodes. Only a cluster that we
    /// made gets these lines; from then on they are the operator's.
    private func admitClients(layout: ConfigurationLayout) throws(BastionError) {
        guard input.managesHBA, let text = try Files.read(layout.hbaFile) else { return }
        try DurableFiles.write(text + AccessRuleFiles(input: input, layout: layout).clientRules, to: layout.hbaFile)
    }
}
