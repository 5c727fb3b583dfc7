import Backups
import ClusterModel
import ConfigFiles
import Glibc
import Host
import LocalNode

/// `machine.join` on the machine itself: it gets a member's settings, or if it has its own, that member's present secrets.
package struct NodeJoining {
    package struct Order: Codable, Sendable {
        let node: String
        /// nil: the one from which the member is reached.
        let address: String?
        let isWitness: Bool
        /// That of the node which this machine replaces.
        package var site: String?
        /// The size of the primary's data.
        let dataBytes: Int64?
        let isDryRun: Bool
        let peer: PeerSettings

        package init(node: String, address: String?, isWitness: Bool, dataBytes: Int64?, isDryRun: Bool, peer: PeerSettings) {
            (self.node, self.address, self.isWitness, self.dataBytes) = (node, address, isWitness, dataBytes)
            (self.isDryRun, self.peer) = (isDryRun, peer)
        }
    }

    private let order: Order
    private let path: String

    package init(order: Order, configurationPath: String) { (self.order, path) = (order, configurationPath) }

    /// - Returns: Lines for the operator.
    package func run() async throws(BastionError) -> String {
        guard Files.exists(path) else { return try await configure() }
        let site: RecoverySite = try RecoverySite(configurationPath: path, tokenFiles: .skip)
        // Safety: a machine with cluster state may be a member of another cluster, which its secrets belong to.
        guard !order.isDryRun, !PeerSettings.hasState(site) else { return "\(order.node) is configured already" }
        try writeSecrets(for: site.configuration)
        return "\(order.node) keeps its configuration, and has the present secrets"
    }

    private func configure() async throws(BastionError) -> String {
        let text: ConfigurationText = try configurationText()
        let configuration: NodeConfiguration = try text.parsed(as: path)
        try checkMachine(configuration: configuration, file: text.file(at: path))
        guard !order.isDryRun else { return "" }
        let account: ServiceAccount = ServiceAccount(configuration)
        var written: [String] = []
        for file in order.peer.files where !Files.exists(file.path) {
            try write(file, service: account.owner)
            written.append(file.path)
        }
        for file in PgBackRestFiles().restored(from: Dictionary(order.peer.pgBackRestFiles.map { ($0.path, $0.text) }) { $1 }) {
            try file.write(for: account)
            written.append(file.path)
        }
        try writeSecrets(for: configuration)
        var warnings: [String] = account.createBackupDirectory(configuration.backup)
        for timer in order.peer.timers {
            let outcome = try await ExternalTool(program: "systemctl", timeout: .seconds(60)).run(["enable", "--now", "--", timer])
            if outcome.exitStatus != 0 { warnings.append("could not enable \(timer): \(outcome.errorLines.last ?? "")") }
        }
        // It comes last, because a machine that has it counts as configured.
        try text.file(at: path).write(for: account)
        return (["copied from \(order.peer.member): \(([path] + written).joined(separator: ", "))"] + warnings).joined(separator: "\n")
    }

    /// Nobody can read it who could not read the original.
    private func write(_ file: PeerSettings.File, service: FileOwner?) throws(BastionError) {
        try DurableFiles.makeDirectories(Paths.enclosingDirectory(of: file.path))
        try DurableFiles.replace(file.text, at: file.path)
        let owner: FileOwner? = service.map { FileOwner(user: file.hasRootOwner ? 0 : $0.user, group: file.hasRootGroup ? 0 : $0.group) }
        guard owner.map({ FileEntry(file.path).setOwner($0) }) ?? true, FileEntry(file.path).setMode(file.mode) else {
            throw DurableFiles.failure("could not set the owner and mode of", file.path)
        }
    }

    private func configurationText() throws(BastionError) -> ConfigurationText {
        var text: ConfigurationText = try ConfigurationText(
            parsing: Array(order.peer.configuration.utf8), file: "the member's configuration")
        let address: String =
            if let given = order.address { given } else {
                try OwnPlace.address(towards: ConfigurationInit.host(of: order.peer.member))
            }
        text.adapt(toNode: order.node, address: address, path: path)
        text.command = "runbook run"
        text["node.site"] = order.site
        text["cluster.peers"] = "[\(order.peer.member)]"
        text["raft.join"] = "true"
        guard !order.isWitness else {
            text.removeKeys(startingWith: "postgresql.")
            return text
        }
        guard text["postgresql.bin_dir"].map({ Files.isExecutable($0 + "/postgres") }) != true else { return text }
        // The member is a witness, or its file still names the version before a major upgrade.
        guard let found = DebianLayout.newest() else {
            throw BastionError(.preconditionFailed, "PostgreSQL is not installed", hint: "install the cluster's major version")
        }
        (text["postgresql.bin_dir"], text["postgresql.data_dir"]) = (found.binDirectory, found.dataDirectory)
        return text
    }

    private func checkMachine(configuration: NodeConfiguration, file: SiteFile) throws(BastionError) {
        let missing: [String] = file.missingSecrets.filter { text in !order.peer.files.contains { text.hasPrefix($0.path + " ") } }
        guard missing.isEmpty else {
            throw BastionError(
                .preconditionFailed, "this machine lacks a file of its own", detail: missing.joined(separator: "; "),
                hint: "install it first")
        }
        guard let data = configuration.postgresql?.dataDirectory else { return }
        if !order.peer.pgBackRestFiles.isEmpty, !["/usr/bin", "/usr/local/bin"].contains(where: { Files.isExecutable($0 + "/pgbackrest") })
        {
            throw BastionError(.preconditionFailed, "pgBackRest is not installed", hint: "install it: apt-get install pgbackrest")
        }
        let existing: String = sequence(first: data) { $0 == "/" ? nil : Paths.parent(of: $0) }.first(where: Files.isReachable) ?? "/"
        guard !Files.exists(data + "/PG_VERSION"), let needed = order.dataBytes.flatMap({ UInt64(exactly: $0) }),
            let free = DiskSpace.freeBytes(at: existing), free < needed
        else { return }
        throw BastionError(
            .preconditionFailed, "\"\(existing)\" is too small for a clone",
            detail: "It has \(SizeValue(bytes: free)) free, and the primary has \(SizeValue(bytes: needed)).")
    }

    private func writeSecrets(for configuration: NodeConfiguration) throws(BastionError) {
        let account: ServiceAccount = ServiceAccount(configuration)
        if let file = configuration.api.authTokenFile, let token = order.peer.token {
            try SiteFile.secret(Secret(token), at: file).write(for: account)
        }
        for file in order.peer.files where file.path == configuration.raft.secretFile {
            try SiteFile(path: file.path, text: file.text, isSecret: true).write(for: account)
        }
        try account.createDirectory(configuration.node.stateDirectory, mode: 0o750)
        try order.peer.memberSecrets.save(for: configuration, owner: account.owner)
    }
}
