import Backups
import ClusterModel
import ConfigFiles
import Glibc
import HTTPAPI
import Host
import LocalNode
import Operations

/// Writes the configuration file of a new node, and its token.
package struct ConfigurationInit: Sendable {
    let input: ConfigInitInput
    let file: String
    /// Told to the operator: what was found, what will differ.
    let log: @Sendable (String) -> Void

    package init(_ input: ConfigInitInput, configurationPath: String, log: @escaping @Sendable (String) -> Void) {
        self.input = input
        file = input.out ?? configurationPath
        self.log = log
    }

    private var bootstraps: Bool { input.bootstrap == true }
    private var replaces: Bool { input.force == true }

    package func run() async throws(BastionError) -> OperationResult {
        guard !(bootstraps && input.join != nil) else { throw BastionError(.usage, "--bootstrap and --join cannot be combined") }
        guard input.kit != "-" || input.tokenFile != "-" else { throw RestoreSource.sharedInput }
        let given = try input.tokenFile.map { path throws(BastionError) in try TokenFile.token(in: path) }
        let old = Files.text(of: file)
        let exists = Files.isReachable(file)
        guard !exists || replaces else {
            throw BastionError(
                .preconditionFailed, "the file \"\(file)\" exists", detail: "Nothing was written.",
                hint: "see `pgbastion config show`, or replace it with --force")
        }
        let found = DebianLayout.newest()
        let site = try await archivedSite()
        var values = try machineValues(found, site: site)
        try values.apply(input.set ?? [])
        tell(found, values)
        if let join = input.join { try await adopt(join, given, &values) }
        try values.apply(input.set ?? [])
        let configuration = try values.parsed(as: file)
        if exists { try tellDifference(from: old, to: configuration) }
        let token = configuration.api.authTokenFile
        let isNew = token.map { !Files.isReachable($0) } ?? false
        if let token, let given, !isNew, !replaces, try TokenFile.token(in: token) != given {
            throw BastionError(
                .preconditionFailed, "the file \"\(token)\" exists and has another token", detail: "Nothing was written.",
                hint: "replace it with --force")
        }
        let archived = site.map { $0.runbooks(besideConfiguration: file) + $0.pgBackRestFiles } ?? []
        let kitFiles: [SiteFile] = try site?.kitFiles(for: configuration, at: file) ?? []
        let files = [values.file(at: file)] + (archived + kitFiles).filter { !$0.exists }
        try write(files, configuration, given, keepingOld: exists ? old : nil)
        if site != nil { ArchivedSite.missingKeyFiles(of: configuration.backup).forEach { log("warning: \($0)") } }
        if bootstraps, input.out == nil { try MembershipFiles(configuration: configuration).allowFirstBootstrap(configurationPath: file) }
        let next = (isNew && given == nil ? copying(token) : []) + next(configuration, token)
        var lines = files.map { "wrote \($0.path)" } + (token.map { ["the token is in \($0)"] } ?? [])
        if site != nil { lines += files.flatMap(\.missingSecrets).map { "secret to supply again: \($0)" } }
        lines += next.map { "next: \($0)" }
        return OperationResult(
            text: lines.joined(separator: "\n"),
            data: .record([("next", .array(next.map { .string($0) })), ("path", .string(file)), ("token_file", .optional(token))]),
            names: [file])
    }

    // MARK: Values

    /// What this node is, and what is on this machine.
    private func machineValues(_ found: DebianLayout?, site: ArchivedSite?) throws(BastionError) -> ConfigurationText {
        let name = if let node = input.node { node } else { try OwnPlace.name() }
        let member = input.join.map { ConfigurationInit.host(of: $0) }
        let address = if let address = input.address { address } else { try OwnPlace.address(towards: member) }
        if input.node == nil || input.address == nil { log("this node: \(name) at \(address)") }
        var values =
            site?.configuration(node: name, address: address, path: file)
            ?? ConfigurationText([
                "version": "1", "cluster.name": "main", "node.name": name, "node.address": address, "raft.bootstrap": "\(bootstraps)",
                "api.auth_token_file": Paths.enclosingDirectory(of: file) + "/api-token",
            ])
        if let found, values["postgresql.data_dir"] == nil {
            values["postgresql.bin_dir"] = found.binDirectory
            values["postgresql.data_dir"] = found.dataDirectory
        }
        return values
    }

    /// Which PostgreSQL the file names, by what was found and by --set.
    private func tell(_ found: DebianLayout?, _ values: ConfigurationText) {
        guard let programs = values["postgresql.bin_dir"], let data = values["postgresql.data_dir"] else {
            return log(
                "no PostgreSQL was found below \(DebianLayout.programs): this node becomes a witness unless you give it one with --set")
        }
        let version = programs == found?.binDirectory ? found.map { " \($0.version)" } ?? "" : ""
        let rest = data != found?.dataDirectory ? "" : found?.hasData == true ? ", which already has data" : ", to be created"
        log("PostgreSQL\(version): programs in \(programs), data in \(data)\(rest)")
    }

    /// The files of `--from-backup` and `--kit`.
    private func archivedSite() async throws(BastionError) -> ArchivedSite? {
        guard input.fromBackup != nil || input.dir != nil || input.identity != nil || input.kit != nil else { return nil }
        guard let archive = input.fromBackup ?? input.kit.map({ _ in "latest" }), input.join != nil else {
            throw BastionError(
                .usage, "--dir and --identity need --from-backup or --kit, which need --join",
                hint: "the first node is rebuilt by `pgbastion restore ARCHIVE --bootstrap`")
        }
        var options: RestoreInput = RestoreInput(archive: archive)
        (options.dir, options.identity, options.kit) = (input.dir, input.identity, input.kit)
        options.override = ["unsealed"] + (input.override ?? [])
        let source: RestoreSource = try await RestoreSource.open(options, configuration: nil)
        for warning in source.archive.warnings + source.files.kitWarnings { log("warning: \(warning)") }
        return source.files
    }

    /// What concerns the whole cluster, from a member; values that are defaults are not written.
    private func adopt(_ member: String, _ token: Secret?, _ values: inout ConfigurationText) async throws(BastionError) {
        var own = try values.parsed(as: file)
        own.api.authToken = token ?? own.api.authToken
        if let path = own.raft.secretFile, Files.isReachable(path) { own.raft.secret = try TokenFile.token(in: path) }
        let shared = try await SharedConfiguration.fetch(from: member, own: own)
        let defaults = Dictionary(own.settings.map { ($0.key, $0.value) }) { first, _ in first }
        // What only makes sense together with a key of the node's own: certificates, the interface of the virtual address.
        let needMore = shared.values.filter {
            $0.key.hasPrefix("vip.") || ($0.key == "raft.tls_enabled" && $0.value == "true")
                || $0.value.contains(Redactor.mark)
        }
        for value in shared.values where !needMore.contains(value) && defaults[value.key] != value.value {
            if value.key.hasPrefix("postgresql."), values["postgresql.bin_dir"] == nil { continue }
            values[value.key] = value.value
            log("\(value.key): \(value.value), as the cluster has it")
        }
        for value in needMore where defaults[value.key] != value.value {
            log("the cluster has \(value.key): \(value.value); add it with what it needs on this node")
        }
        guard !member.contains("://") else { return }
        values["cluster.peers"] = "[\(member)]"
        values["raft.join"] = "true"
    }

    // MARK: Files

    private func tellDifference(from old: String?, to new: NodeConfiguration) throws(BastionError) {
        guard let old else { return log("\(file) cannot be read; it is replaced") }
        do throws(ConfigurationErrors) {
            let before = try ConfigurationFile.parse(text: old, file: file, tokenFiles: .skip).configuration
            let changes = ConfigurationChanges(from: before, to: new)
            let all = (changes.reloadable + changes.needsRestart).sorted { $0.key < $1.key }
            for change in all { log("\(change)") }
            if all.isEmpty { log("no key changes its value") }
        } catch {
            log("\(file) was not valid; it is replaced")
        }
    }

    private func write(
        _ files: [SiteFile], _ configuration: NodeConfiguration, _ given: Secret?, keepingOld old: String?
    ) throws(BastionError) {
        let account = ServiceAccount(configuration)
        if let old { try DurableFiles.replace(old, at: file + ".old", mode: 0o640) }
        for file in files { try file.write(for: account) }
        if Paths.absolute(file) == NodeConfiguration.defaultPath { account.createBackupDirectory(configuration.backup).forEach(log) }
        guard let token = configuration.api.authTokenFile, given != nil || !Files.isReachable(token) else { return }
        try SiteFile.secret(given, at: token).write(for: account)
    }

    /// The token of a member cannot be asked for; with one of its own, this node alone would accept it.
    private func copying(_ token: String?) -> [String] {
        guard let token, let join = input.join else { return [] }
        let host = ConfigurationInit.host(of: join)
        let named = host.contains(":") ? "[\(host)]" : host
        return ["scp \(named):/etc/pgbastion/api-token \(token)  # one token for all nodes"]
    }

    /// Of `HOST[:PORT]` or a URL.
    package static func host(of member: String) -> String {
        let place = member.split(separator: "://", maxSplits: 1).last.map { $0.prefix { $0 != "/" } } ?? ""
        return HostAndPort(String(place), defaultPort: 8300)?.host.text ?? String(place)
    }

    private func next(_ configuration: NodeConfiguration, _ token: String?) -> [String] {
        let path = Paths.absolute(file)
        let isUsual = path == NodeConfiguration.defaultPath
        let option = isUsual ? "" : " -c \(path)"
        let start = ["pgbastion doctor --pre\(option)", isUsual ? "systemctl enable --now pgbastion" : "pgbastion serve\(option)"]
        let address = configuration.node.address
        let port = configuration.raft.bindPort == 8300 ? "" : ":\(configuration.raft.bindPort)"
        if bootstraps {
            let status = start + ["pgbastion status\(option)"]
            guard isUsual, port.isEmpty, let token else { return status }
            let joining = "ssh \(address) cat \(token) | pgbastion config init --join \(address) --token-file -"
            return status + ["on every other machine: \(joining)"]
        }
        if configuration.raft.join { return start + ["pgbastion wait healthy,node=\(configuration.node.name)\(option)"] }
        return start + ["on any member: pgbastion peer add \(configuration.node.name) \(address)\(port)"]
    }
}
