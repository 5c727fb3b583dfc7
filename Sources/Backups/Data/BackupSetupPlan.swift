import ClusterModel
import ConfigFiles
import Digests
import Glibc
import Host
import LocalNode
import Operations
import Secrecy

/// Everything that `backup setup` finds out before it changes anything.
struct BackupSetupPlan: Sendable {
    package let site: NodeConfiguration
    package let connection: BackupConnection
    /// The data nodes; this one is first.
    package let nodes: [NodeName]
    package let configuration: PgBackRestConfiguration
    let archiving: ArchivingChange
    /// For each node whose configuration changes, the names of the options.
    private let changes: [NodeName: [String]]
    private let runner: SetupStepRunner
    private let systemIdentifier: UInt64
    private let input: BackupSetupInput

    package init(input: BackupSetupInput, commands: BackupCommands) async throws(BastionError) {
        let site = try commands.configuration()
        guard geteuid() == 0, let server = LocalServer(site) else {
            throw refusal(.preconditionFailed, "root_on_data_node", "backup setup must run as root on a node that has PostgreSQL")
        }
        try Self.checkLaterSteps(input, site: site)
        let connection = BackupConnection(connect: commands.connect, note: commands.note)
        let state = try await connection.servingPrimary(seenFrom: site).state
        let settings = try await server.settings()
        let stanza = settings.pgBackRest?.stanza ?? site.cluster.name
        let existing = PgBackRestFiles().configuration(stanza: stanza).shared
        let configuration = try Self.choice(input, existing: existing).configuration()
        let others = state.nodes.filter { $0.role != .witness && $0.name != site.node.name }
        let runner = SetupStepRunner(
            configurationPath: commands.configurationPath, localNode: site.node.name,
            destinations: try Self.destinations(of: others, input))
        nodes = [site.node.name] + others.map(\.name)
        var (servers, changes): ([NodeName: LocalServer.Settings], [NodeName: [String]]) = ([:], [:])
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
        }
        let managed = try await connection.invoke("pgconfig.get")["parameters"]?.fields?.compactMapValues(\.string) ?? [:]
        archiving = try ArchivingChange(stanza: stanza, servers: servers, managed: managed, mayReplace: input.replace == true)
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
        try await runner.perform(SetupStep(action: action, node: node, systemIdentifier: systemIdentifier, configuration: configuration))
    }

    var repositoryText: String {
        let place =
            configuration["repo1-s3-bucket"].map { "s3://\($0)" } ?? configuration["repo1-host"].map { "\($0):" } ?? ""
        let cipher = configuration["repo1-cipher-type"] ?? "none"
        return "stanza \(configuration.stanza) in \(place)\(configuration["repo1-path"] ?? "/var/lib/pgbackrest") (encryption: \(cipher), "
            + "repo1-retention-full: \(configuration["repo1-retention-full"] ?? "none"))"
    }

    var steps: [String] {
        var steps = ["create or check \(repositoryText)"]
        steps += nodes.compactMap { node in
            changes[node].map { "on \(node): set \($0.joined(separator: ", ")) in \(PgBackRestConfiguration.path)" }
        }
        steps += archiving.assignments.map { "set \($0)" }
        if !archiving.restarts.isEmpty {
            let outage = nodes.count > 1 ? "one at a time, with a switchover" : "which interrupts all sessions"
            let names = archiving.restarts.map(\.rawValue).joined(separator: ", ")
            steps.append("restart PostgreSQL on \(names), \(outage); this applies all pending settings")
        }
        steps += ["check archiving, and take a full backup if there is none", "back up the cluster state"]
        return steps + (input.noDrill == true ? [] : ["restore both in \(input.temp ?? "/var/tmp"), as a drill"])
    }

    /// What would otherwise fail only after the restart and the backup.
    private static func checkLaterSteps(_ input: BackupSetupInput, site: NodeConfiguration) throws(BastionError) {
        for location in input.copyTo ?? [] where try BackupLocation(parsing: location) == .standardStream {
            throw BastionError(.usage, "backup setup cannot write a backup to standard output")
        }
        guard input.noDrill == true || site.backup.recipients.isEmpty || input.identity ?? site.backup.identityFile != nil else {
            throw BastionError(.usage, "the drill cannot decrypt the state backup", hint: "add --identity FILE, or --no-drill")
        }
    }

    private static func choice(_ input: BackupSetupInput, existing: PgBackRestConfiguration) throws(BastionError) -> RepositoryChoice {
        // An earlier attempt may have created the stanza with it.
        let staged = PgBackRestConfiguration(stanza: existing.stanza, readingFile: PgBackRestConfiguration.stagedPath)["repo1-cipher-pass"]
        var choice = RepositoryChoice(
            input: input, existing: existing, newPassphrase: Secret(staged ?? Hexadecimal.text(SecretBytes.random(count: 32))))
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
