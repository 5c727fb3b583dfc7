import ClusterModel
import ConfigFiles
import Digests
import Glibc
import Host
import LocalNode
import Operations
import PostgresControl
import Secrecy

/// Everything that `backup setup` finds out before it changes anything.
struct BackupSetupPlan: Sendable {
    package let site: NodeConfiguration
    package let connection: BackupConnection
    /// The data nodes; this one is first.
    package let nodes: [NodeName]
    package let configuration: PgBackRestConfiguration
    let archiving: ArchivingChange
    let kit: KitPlan
    /// The nodes that get the backup key: the witnesses too.
    let keyHolders: [NodeName]
    /// For each node whose configuration changes, the names of the options.
    private let changes: [NodeName: [String]]
    /// The backups that the retention will delete.
    let expiries: [String]
    /// The cluster has not been archiving to this repository, so the backups there may not lead to the present.
    private let needsBackup: Bool
    private let runner: SetupStepRunner
    private let systemIdentifier: UInt64
    private let input: BackupSetupInput

    package init(input: BackupSetupInput, commands: BackupCommands) async throws(BastionError) {
        let site = try commands.configuration()
        guard geteuid() == 0, let server = LocalServer(site) else {
            throw refusal(.preconditionFailed, "root_on_data_node", "backup setup must run as root on a node that has PostgreSQL")
        }
        for location in input.copyTo ?? [] where try BackupLocation(parsing: location) == .standardStream {
            throw BastionError(.usage, "backup setup cannot write a backup to standard output")
        }
        let connection = BackupConnection(connect: commands.connect, note: commands.note)
        let state = try await connection.servingPrimary(seenFrom: site).state
        let settings = try await server.settings()
        let stanza = settings.pgBackRest?.stanza ?? site.cluster.name
        let existing = PgBackRestFiles().configuration(stanza: stanza).shared
        let managed: [String: String] = try await Self.managedSettings(asking: connection)
        let isManaged: Bool = Self.isManaged(stanza: stanza, by: managed)
        let choice: RepositoryChoice = try Self.choice(input, existing: existing, settings: settings, managed: managed)
        let configuration = try choice.configuration()
        let others = state.nodes.filter { $0.role != .witness && $0.name != site.node.name }
        var key: BackupKey? = try BackupKey.read(besideConfiguration: commands.configurationPath)
        let witnesses: [StateNode] = key == nil && input.kit == nil ? [] : state.nodes.filter { $0.role == .witness }
        let runner = SetupStepRunner(
            configurationPath: commands.configurationPath, localNode: site.node.name,
            destinations: try Self.destinations(of: others + witnesses, input))
        nodes = [site.node.name] + others.map(\.name)
        keyHolders = nodes + witnesses.map(\.name)
        var (servers, changes): ([NodeName: LocalServer.Settings], [NodeName: [String]]) = ([:], [:])
        var inUse: [PgBackRestConfiguration] = []
        for node in nodes {
            let reply = try await runner.perform(
                SetupStep(action: .inspect, node: node, systemIdentifier: settings.systemIdentifier, configuration: configuration))
            let differing = configuration.differences(from: reply.existing)
            guard
                differing.isEmpty || reply.existing.options.isEmpty || reply.existing.differences(from: existing).isEmpty
                    || input.replace == true
            else {
                throw refusal(
                    .preconditionFailed, "other_configuration", "\(node) has another pgBackRest configuration than this node",
                    detail: "it differs in \(differing.joined(separator: ", "))",
                    hint: "run the setup on the node whose configuration is right, and add --replace if it is refused there too")
            }
            (servers[node], changes[node]) = (reply.settings, differing.isEmpty ? nil : differing)
            if isManaged || ArchivingChange.archives(reply.settings, to: stanza) { inUse.append(reply.existing) }
        }
        let survey = try await RepositorySurvey.read(with: configuration, on: server)
        let isOwn: Bool = inUse.contains { RepositoryChoice.isSamePlace($0, configuration) }
        if input.takeOver != true { try survey.requireUnused { $0 == 1 ? isOwn : !inUse.isEmpty } }
        guard !survey.hasBackups || !existing.options.isEmpty || input.retentionFull != nil else {
            throw refusal(
                .preconditionFailed, "retention_unknown", "the repository has backups, and their retention is not known on this node",
                hint: "add --retention-full N; --dry-run lists the backups that it would delete")
        }
        expiries = survey.expiries(now: WallTime.now.seconds)
        needsBackup = survey.hasBackups && !(isOwn && servers.values.contains { ArchivingChange.archives($0, to: stanza) })
        for node in keyHolders.dropFirst() {
            let found: BackupKey? = try await runner.exchangeKey(
                SetupStep(
                    action: .inspect, node: node, systemIdentifier: settings.systemIdentifier, configuration: configuration,
                    clusterName: site.cluster.name))
            key = key ?? found
        }
        kit = try await KitPlan(input: input, site: site, configuration: configuration.completed(for: server), known: key)
        guard input.noDrill == true || site.backup.recipients.isEmpty || kit.key != nil || input.identity ?? site.backup.identityFile != nil
        else { throw BastionError(.usage, "the drill cannot decrypt the state backup", hint: "add --identity FILE, or --no-drill") }
        let hosts: [String] = state.nodes.compactMap { HostAndPort($0.address, defaultPort: 22)?.host.text }
        let repository: String? = configuration["repo1-type"] ?? "posix" == "posix" ? Self.place(of: configuration) : nil
        try await kit.saving?.destination.check(
            members: Set(state.nodes.map(\.name.rawValue) + hosts),
            volumes: ["/", server.input.dataDirectory, site.node.stateDirectory, site.raft.dataDirectory],
            stores: [repository, site.backup.directory].compactMap(\.self) + kit.locations)
        archiving = try ArchivingChange(
            stanza: stanza, servers: servers, managed: managed, mayReplace: input.replace == true,
            allowsAlways: configuration.allowsArchiveModeAlways)
        if !archiving.restarts.isEmpty, let node = state.nodes.first(where: { $0.role != .witness && !$0.healthy }) {
            throw refusal(
                .preconditionFailed, "node.healthy", "cannot restart the servers while \(node.name) is not healthy",
                hint: "see `pgbastion status`")
        }
        (self.site, self.connection, self.configuration, self.changes) = (site, connection, configuration, changes)
        (self.runner, self.input, systemIdentifier) = (runner, input, settings.systemIdentifier)
    }

    @discardableResult
    func perform(_ action: SetupStep.Action, on node: NodeName) async throws(BastionError) -> SetupStep.Reply {
        try await runner.perform(
            SetupStep(
                action: action, node: node, systemIdentifier: systemIdentifier, configuration: configuration, needsBackup: needsBackup))
    }

    func installKey(on node: NodeName) async throws(BastionError) {
        _ = try await runner.exchangeKey(
            SetupStep(
                action: .stage, node: node, systemIdentifier: systemIdentifier, configuration: configuration,
                clusterName: site.cluster.name, key: kit.key))
    }

    private static func place(of configuration: PgBackRestConfiguration) -> String {
        let server = configuration["repo1-s3-bucket"].map { "s3://\($0)" } ?? configuration["repo1-host"].map { "\($0):" } ?? ""
        return server + (configuration["repo1-path"] ?? "/var/lib/pgbackrest")
    }

    var repositoryText: String {
        let cipher = configuration["repo1-cipher-type"] ?? "none"
        return "stanza \(configuration.stanza) in \(Self.place(of: configuration)) (encryption: \(cipher), "
            + "repo1-retention-full: \(configuration.valueForBackup(of: "repo1-retention-full") ?? "none"))"
    }

    var warnings: [String] {
        let hasRetention: Bool = configuration.options.contains { $0.name.hasSuffix("retention-full") }
        return [kit.warning, hasRetention ? nil : "this configuration deletes no backup; --retention-full sets a limit"].compactMap(\.self)
    }

    var steps: [String] {
        var steps: [String] = kit.saving.map { ["save the recovery kit in \($0.destination.text)"] } ?? []
        if kit.key != nil { steps.append("encrypt state backups to the backup key, which every node gets") }
        steps.append("create or check \(repositoryText)")
        steps += nodes.compactMap { node in
            changes[node].map { "on \(node): set \($0.joined(separator: ", ")) in \(PgBackRestConfiguration.path)" }
        }
        steps += archiving.assignments.map { "set \($0)" }
        if !archiving.restarts.isEmpty {
            let outage = nodes.count > 1 ? "one at a time, with a switchover" : "which interrupts all sessions"
            let names = archiving.restarts.map(\.rawValue).joined(separator: ", ")
            steps.append("restart PostgreSQL on \(names), \(outage); this applies all pending settings")
        }
        steps += ["check archiving, and take a full backup\(needsBackup ? "" : " if there is none")", "back up the cluster state"]
        steps += expiries
        return steps + (input.noDrill == true ? [] : ["restore both in \(input.temp ?? "/var/tmp"), as a drill"])
    }

    static func managedSettings(asking connection: BackupConnection) async throws(BastionError) -> [String: String] {
        try await connection.invoke("pgconfig.get")["parameters"]?.fields?.compactMapValues(\.string) ?? [:]
    }

    /// The managed settings pass to a cluster that is restored from a state backup, but not to a copy of the data.
    private static func isManaged(stanza: String, by managed: [String: String]) -> Bool {
        ArchivingChange.pushes(command: managed["archive_command"] ?? "", to: stanza)
    }

    static func choice(
        _ input: BackupSetupInput, existing: PgBackRestConfiguration, settings: LocalServer.Settings, managed: [String: String]
    ) throws(BastionError) -> RepositoryChoice {
        // An earlier attempt may have created the stanza with it.
        let staged = PgBackRestConfiguration(stanza: existing.stanza, readingFile: PgBackRestConfiguration.stagedPath)["repo1-cipher-pass"]
        var choice = RepositoryChoice(
            input: input, existing: existing, newPassphrase: Secret(staged ?? Hexadecimal.text(SecretBytes.random(count: 32))))
        choice.isInherited = !isManaged(stanza: existing.stanza, by: managed) && !settings.isArchiving
        guard let path = input.passphraseFile else { return choice }
        let lines = Files.text(of: path)?.split(whereSeparator: \.isNewline) ?? []
        guard lines.count == 1, let line = lines.first, line.first?.isWhitespace == false, line.last?.isWhitespace == false else {
            throw BastionError(.usage, "--passphrase-file must name a readable file with one line, without spaces at its ends")
        }
        choice.passphrase = Secret(String(line))
        return choice
    }

    private static func destinations(of nodes: [StateNode], _ input: BackupSetupInput) throws(BastionError) -> [NodeName: String] {
        guard nodes.isEmpty || input.ssh == true else {
            throw BastionError(
                .usage, "backup setup has to configure \(nodes.map(\.name.rawValue).joined(separator: ", ")) too",
                hint: "add --ssh; it needs to log in there as root, or to run `sudo -n sh`")
        }
        let ssh = try SSHDestinations(hosts: input.sshHost ?? [])
        var found: [NodeName: String] = [:]
        for node in nodes {
            found[node.name] = try ssh.destination(node: node.name.rawValue, host: HostAndPort(node.address, defaultPort: 22)?.host.text)
        }
        return found
    }
}
