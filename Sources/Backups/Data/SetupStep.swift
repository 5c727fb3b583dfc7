import ClusterModel
import ConfigFiles
import Glibc
import Host
import LocalNode
import Operations
import PostgresControl

/// One step of `backup setup` on one data node. Each can be repeated.
struct SetupStep: Codable, Sendable {
    enum Action: String, Codable, Sendable {
        /// Changes nothing.
        case inspect
        case stage
        /// On the primary, with the staged configuration.
        case createStanza
        /// Reads the repository with the staged configuration.
        case verify
        case activate
        /// On the primary: pushes a WAL segment, and takes a backup if there is none.
        case backUp
        /// Reads the repository with the configuration in use.
        case confirm
    }

    struct Reply: Codable, Sendable {
        var settings: LocalServer.Settings
        /// What all nodes should share of the configuration in use; empty if there is none.
        var existing: PgBackRestConfiguration
        var newestBackup: DataBackup?
        /// What was changed.
        var note: String?
    }

    var action: Action
    package var node: NodeName
    var systemIdentifier: UInt64
    /// What all nodes share.
    package var configuration: PgBackRestConfiguration
    /// With it, the step is `exchangeKey`, whatever its action.
    var clusterName: String?
    /// To install.
    var key: BackupKey?
    /// For `backUp`: the archive may lack WAL since the backups that are there.
    var needsBackup: Bool?

    func perform(configurationPath: String) async throws(BastionError) -> Reply {
        let site = try RecoverySite(configurationPath: configurationPath, tokenFiles: .skip)
        guard site.node == node, let server = LocalServer(site.configuration) else {
            throw BastionError(.preconditionFailed, "this machine is node \"\(site.node)\", not the data node \"\(node)\"")
        }
        let existing = PgBackRestFiles().configuration(stanza: configuration.stanza)
        var reply = Reply(settings: try await server.settings(), existing: existing.shared)
        guard reply.settings.systemIdentifier == systemIdentifier else {
            throw BastionError(.preconditionFailed, "this machine belongs to another cluster")
        }
        let wanted = configuration.completed(for: server)
        let staged = PgBackRest(
            server: server, configuration: wanted, invocation: ["pgbackrest", "--config=\(PgBackRestConfiguration.stagedPath)"])
        let active = PgBackRest(server: server, configuration: wanted)
        switch action {
        case .inspect:
            try ArchivingChange.requireNoOverride(in: site.configuration.postgresql?.localParameters ?? [:], for: configuration)
            try await inspect(server)
        case .stage: try SiteFile(path: PgBackRestConfiguration.stagedPath, text: wanted.text).write(for: server.account)
        case .createStanza: try await createStanza(with: staged)
        case .verify: _ = try await staged.stored(systemIdentifier: systemIdentifier)
        case .activate: reply.note = try activate(isChanged: !wanted.differences(from: existing).isEmpty, server.account)
        case .backUp:
            try await active.run("check")
            reply.newestBackup = try await active.stored(systemIdentifier: systemIdentifier).backups.last
            guard reply.newestBackup == nil || needsBackup == true else { break }
            reply.newestBackup = try await active.backUp(type: .full, systemIdentifier: systemIdentifier)
        case .confirm:
            reply.newestBackup = try await active.stored(systemIdentifier: systemIdentifier).backups.last
            await active.notifyDaemon()
        }
        return reply
    }

    /// On any node, also a witness, which makes the state backups while it is the Raft leader.
    ///
    /// - Returns: The key that the node had.
    func exchangeKey(configurationPath: String) throws(BastionError) -> BackupKey? {
        let site = try RecoverySite(configurationPath: configurationPath, tokenFiles: .skip)
        guard site.node == node, site.clusterName == clusterName else {
            throw BastionError(.preconditionFailed, "this machine is node \"\(site.node)\" of cluster \"\(site.clusterName)\"")
        }
        let former: BackupKey? = try BackupKey.read(besideConfiguration: configurationPath)
        try key?.install(besideConfiguration: configurationPath, for: ServiceAccount(site.configuration))
        return former
    }

    /// pgBackRest is asked whether it can read this server's files: it creates a stanza in a scratch directory.
    private func inspect(_ server: LocalServer) async throws(BastionError) {
        let included = Paths.enclosingDirectory(of: PgBackRestConfiguration.path) + "/conf.d"
        guard !Files.names(in: included).contains(where: { $0.hasSuffix(".conf") }) else {
            throw refusal(
                .preconditionFailed, "included_files", "cannot manage pgBackRest's configuration while \"\(included)\" has files",
                hint: "move their options to \(PgBackRestConfiguration.path); `pgbastion backup --data` works either way")
        }
        let data = Paths.absolute(server.input.dataDirectory)
        if let repository = localRepository, (repository + "/").hasPrefix(data + "/") {
            throw BastionError(.usage, "the repository cannot be inside the data directory")
        }
        let scratch = try ScratchDirectory(in: TemporaryPlace.choose(among: TemporaryPlace.shared))
        defer { scratch.delete() }
        let directory = scratch.path + "/probe"
        try server.account.createDirectory(directory, mode: 0o700)
        try await PgBackRest(server: server, configuration: configuration).run(
            "stanza-create",
            options: [
                "--no-config", "--no-online", "--log-level-file=off", "--pg1-path=\(data)", "--repo1-path=\(directory)/repository",
                "--lock-path=\(directory)/lock",
            ])
    }

    private var localRepository: String? {
        configuration["repo1-type"] ?? "posix" == "posix" && configuration["repo1-host"] == nil ? configuration["repo1-path"] : nil
    }

    private func createStanza(with tool: PgBackRest) async throws(BastionError) {
        if let localRepository {
            // NFS may refuse root and admit the service user. If it refuses both, pgBackRest says so.
            do throws(BastionError) { try tool.server.account.createDirectory(localRepository, mode: 0o750) } catch {}
        }
        // A misspelled option is only a warning to pgBackRest.
        if let warning = try await tool.run("stanza-create").first(where: { $0.contains("configuration file contains") }) {
            throw BastionError(.usage, "pgBackRest does not accept an option", detail: warning, hint: "correct it with --option")
        }
    }

    /// A replaced file is kept: it may have the only passphrase of another repository.
    private func activate(isChanged: Bool, _ account: ServiceAccount) throws(BastionError) -> String? {
        let (path, staged) = (PgBackRestConfiguration.path, PgBackRestConfiguration.stagedPath)
        guard isChanged else {
            FileEntry(staged).delete()
            return nil
        }
        var note = "wrote \(path)"
        if let text = Files.text(of: path) {
            let kept = "\(path).old-\(wallClockMilliseconds())"
            try SiteFile(path: kept, text: text).write(for: account)
            note += "; the former file is \(kept)"
        }
        guard let text = Files.text(of: staged) else { throw BastionError(.io, "could not read \"\(staged)\"") }
        try SiteFile(path: path, text: text).write(for: account)
        FileEntry(staged).delete()
        return note
    }
}

extension PgBackRestConfiguration {
    /// With what describes this node's server.
    func completed(for server: LocalServer) -> PgBackRestConfiguration {
        var wanted = self
        wanted["pg1-path"] = Paths.absolute(server.input.dataDirectory)
        wanted["pg1-port"] = "\(server.input.port)"
        wanted["pg1-socket-path"] = server.input.socketDirectory
        wanted["pg1-user"] = server.input.superuser
        wanted["pg1-database"] = server.input.database
        return wanted
    }
}
