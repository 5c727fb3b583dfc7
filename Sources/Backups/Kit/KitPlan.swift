import ClusterModel
import ConfigFiles
import Host
import LocalNode
import Operations

/// What `backup setup` does about the recovery kit and the backup key.
package struct KitPlan: Sendable {
    /// Where state backups are copied to.
    let locations: [String]
    /// For every node; nil if state backups get no key.
    private(set) var key: BackupKey?
    /// nil if no kit is to be written.
    private(set) var saving: (kit: RecoveryKit, destination: KitDestination)?
    private(set) var warning: String?

    /// - Parameters:
    ///   - configuration: pgBackRest's, for this node.
    ///   - known: The key that the nodes have.
    init(input: BackupSetupInput, site: NodeConfiguration, configuration: PgBackRestConfiguration, known: BackupKey?)
        async throws(BastionError)
    {
        (locations, key) = (Self.locations(input, site: site, known: known), known)
        if let destination = try input.kit.map(KitDestination.init(parsing:)) {
            let kit: RecoveryKit = try await Self.kit(site: site, locations: locations, configuration: configuration, known: known)
            (key, saving) = (kit.key, (kit, destination))
            return
        }
        if let known, let saved = known.savedKit,
            try await Self.kit(site: site, locations: locations, configuration: configuration, known: known).digest == saved.digest
        {
            return
        }
        let reason: String = known?.savedKit == nil ? "no recovery kit was saved" : "the recovery kit would be out of date"
        let hasPassphrase: Bool = configuration.options.contains { $0.name.hasSuffix("-cipher-pass") }
        guard input.passphraseFile != nil || !hasPassphrase else {
            throw refusal(
                .preconditionFailed, "no_kit",
                "\(reason), so the passphrase and the settings of the backups would be lost with the cluster",
                hint: "add --kit with \(KitDestination.forms)")
        }
        warning = "\(reason): keep a copy of \(PgBackRestConfiguration.path) outside the cluster, or add --kit"
    }

    /// The kit that a setup with `input` will need, for a run that keeps it on another machine. Changes nothing.
    package static func prepare(_ input: BackupSetupInput, configurationPath: String, connection: BackupConnection)
        async throws(BastionError) -> RecoveryKit
    {
        let site: NodeConfiguration = try RecoverySite(configurationPath: configurationPath, tokenFiles: .skip).configuration
        guard let server = LocalServer(site) else { throw BastionError(.preconditionFailed, "this node has no PostgreSQL") }
        let settings: LocalServer.Settings = try await server.settings()
        let choice: RepositoryChoice = try BackupSetupPlan.choice(
            input, existing: PgBackRestFiles().configuration(stanza: settings.pgBackRest?.stanza ?? site.cluster.name).shared,
            settings: settings, managed: try await BackupSetupPlan.managedSettings(asking: connection))
        let known: BackupKey? = try BackupKey.read(besideConfiguration: configurationPath)
        return try await kit(
            site: site, locations: locations(input, site: site, known: known),
            configuration: try choice.configuration().completed(for: server), known: known)
    }

    /// After the kit of `prepare` was saved: the next setup takes its key and passphrase, and finds it unchanged.
    package static func adopt(_ kit: RecoveryKit, configurationPath: String) throws(BastionError) {
        let account: ServiceAccount = ServiceAccount(
            try RecoverySite(configurationPath: configurationPath, tokenFiles: .skip).configuration)
        try SiteFile(path: PgBackRestConfiguration.stagedPath, text: kit.pgbackrestFiles.map(\.text).joined()).write(for: account)
        try kit.key.install(besideConfiguration: configurationPath, for: account)
    }

    /// Without `--copy-to`, those of the saved kit stay.
    private static func locations(_ input: BackupSetupInput, site: NodeConfiguration, known: BackupKey?) -> [String] {
        let given: [String] = (input.copyTo ?? []).map { BackupLocation.isRemote($0) ? $0 : Paths.absolute($0) }
        return Set((given.isEmpty ? known?.savedKit?.locations ?? [] : given) + site.backup.copyTo).sorted()
    }

    private static func kit(site: NodeConfiguration, locations: [String], configuration: PgBackRestConfiguration, known: BackupKey?)
        async throws(BastionError) -> RecoveryKit
    {
        guard !locations.isEmpty else {
            throw BastionError(
                .usage, "a recovery kit needs an off-site location for the state backups", hint: "add --copy-to, or set backup.copy_to")
        }
        let key: BackupKey = if let known { known } else { try await BackupKey.generate() }
        return RecoveryKit(
            cluster: site.cluster.name, locations: locations, backupKey: key.identity,
            pgbackrestFiles: [RecoveryKit.Entry(name: Paths.name(of: PgBackRestConfiguration.path), text: configuration.text)],
            credentials: StoreCredentials.collect(for: locations, rcloneConfiguration: site.backup.rcloneConfiguration))
    }
}
