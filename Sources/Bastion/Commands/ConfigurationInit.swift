import CLinux
import ClusterModel
import ConfigFiles
import Digests
import Glibc
import HTTPAPI
import Operations
import Secrecy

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
        guard !(bootstraps && input.join != nil) else { throw BastionError(.usage, "--bootstrap and --join exclude each other") }
        let given = try input.tokenFile.map { path throws(BastionError) in try ConfigurationInit.token(in: path) }
        let old = TextFiles.read(file)
        let exists = access(file, F_OK) == 0
        guard !exists || replaces else {
            throw BastionError(
                .preconditionFailed, "the file \"\(file)\" exists", detail: "Nothing was written.",
                hint: "look at it with `pgbastion config show`, or replace it with --force")
        }
        let found = DebianLayout.newest()
        var values = try machineValues(found)
        try apply(input.set ?? [], to: &values)
        tell(found, values)
        if let join = input.join { try await adopt(join, given, &values) }
        try apply(input.set ?? [], to: &values)
        let text = ConfigurationText(values).text
        let configuration = try check(text)
        if exists { try tellDifference(from: old, to: configuration) }
        let token = configuration.api.authTokenFile
        let isNew = token.map { access($0, F_OK) != 0 } ?? false
        if let token, let given, !isNew, !replaces, try ConfigurationInit.token(in: token) != given {
            throw BastionError(
                .preconditionFailed, "the file \"\(token)\" exists and has another token", detail: "Nothing was written.",
                hint: "replace it with --force")
        }
        try write(text, configuration, given, keepingOld: exists ? old : nil)
        if bootstraps, input.out == nil { try MembershipFiles(configuration: configuration).allowFirstBootstrap(configurationPath: file) }
        let next = (isNew && given == nil ? copying(token) : []) + next(configuration, token)
        let lines = ["wrote \(file)"] + (token.map { ["the token is in \($0)"] } ?? []) + next.map { "next: \($0)" }
        return OperationResult(
            text: lines.joined(separator: "\n"),
            data: .record([("next", .array(next.map { .string($0) })), ("path", .string(file)), ("token_file", .optional(token))]),
            names: [file])
    }

    static func token(in path: String) throws(BastionError) -> Secret {
        let isInput = path == "-"
        guard let token = (isInput ? readLine() : TextFiles.read(path)).flatMap({ ClientConnection.token($0, source: path) }) else {
            let place = isInput ? "on standard input" : "in \"\(path)\", or it cannot be read"
            throw BastionError(.io, "there is no token \(place)")
        }
        return Secret(String(decoding: token.value, as: UTF8.self))
    }

    // MARK: Values

    /// What this node is, and what is on this machine.
    private func machineValues(_ found: DebianLayout?) throws(BastionError) -> [String: String] {
        let name = if let node = input.node { node } else { try OwnPlace.name() }
        let member = input.join.map { ConfigurationInit.host(of: $0) }
        let address = if let address = input.address { address } else { try OwnPlace.address(towards: member) }
        if input.node == nil || input.address == nil { log("this node: \(name) at \(address)") }
        var values = [
            "version": "1", "cluster.name": "main", "node.name": name, "node.address": address, "raft.bootstrap": "\(bootstraps)",
            "api.auth_token_file": folder + "/api-token",
        ]
        if let found {
            values["postgresql.bin_dir"] = found.binDirectory
            values["postgresql.data_dir"] = found.dataDirectory
        }
        return values
    }

    /// Which PostgreSQL the file names, by what was found and by --set.
    private func tell(_ found: DebianLayout?, _ values: [String: String]) {
        guard let programs = values["postgresql.bin_dir"], let data = values["postgresql.data_dir"] else {
            return log(
                "no PostgreSQL was found below \(DebianLayout.programs): this node becomes a witness unless you give it one with --set")
        }
        let version = programs == found?.binDirectory ? found.map { " \($0.version)" } ?? "" : ""
        let rest = data != found?.dataDirectory ? "" : found?.hasData == true ? ", which holds data already" : ", still to be made"
        log("PostgreSQL\(version): programs in \(programs), data in \(data)\(rest)")
    }

    private func apply(_ settings: [String], to values: inout [String: String]) throws(BastionError) {
        let known = Set(ConfigurationKey.all.map(\.name))
        for setting in settings {
            let parts = setting.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
            guard parts.count == 2, known.contains(parts[0]) else {
                throw BastionError(.usage, "--set \(setting): it must be KEY=VALUE with a key of the configuration file")
            }
            values[parts[0]] = parts[1].isEmpty ? nil : parts[1]
        }
    }

    /// What concerns the whole cluster, from a member; values that are defaults are not written.
    private func adopt(_ member: String, _ token: Secret?, _ values: inout [String: String]) async throws(BastionError) {
        var own = try check(ConfigurationText(values).text)
        own.api.authToken = token ?? own.api.authToken
        if let path = own.raft.secretFile, access(path, F_OK) == 0 { own.raft.secret = try ConfigurationInit.token(in: path) }
        let shared = try await SharedConfiguration.fetch(from: member, own: own)
        let defaults = Dictionary(own.settings.map { ($0.key, $0.value) }) { first, _ in first }
        // What only makes sense together with a key of the node's own: certificates, the interface of the virtual address.
        let needMore = shared.values.filter {
            $0.key.hasPrefix("vip.") || ($0.key == "raft.tls_enabled" && $0.value == "true")
                || $0.value.contains(ConfigurationRedaction.mark)
        }
        for value in shared.values where !needMore.contains(value) && defaults[value.key] != value.value {
            if value.key.hasPrefix("postgresql."), values["postgresql.bin_dir"] == nil { continue }
            values[value.key] = value.value
            log("\(value.key): \(value.value), as the cluster has it")
        }
        for value in needMore { log("the cluster has \(value.key): \(value.value); add it with what it needs on this node") }
        guard !member.contains("://") else { return }
        values["cluster.peers"] = "[\(member)]"
        values["raft.join"] = "true"
    }

    private func check(_ text: String) throws(BastionError) -> NodeConfiguration {
        do throws(ConfigurationErrors) {
            return try ConfigurationFile.parse(text: text, file: file, tokenFiles: .skip).configuration
        } catch {
            throw error.bastionError
        }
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
        _ text: String, _ configuration: NodeConfiguration, _ given: Secret?, keepingOld old: String?
    ) throws(BastionError) {
        try makeDirectories(folder)
        let owner = owner(configuration)
        if let old { try TextFiles.write(old, to: file + ".old", mode: 0o640) }
        try TextFiles.write(text, to: file, mode: 0o640)
        chmod(file, 0o640)
        if let owner { chown(file, 0, owner.pw_gid) }
        guard let token = configuration.api.authTokenFile, given != nil || access(token, F_OK) != 0 else { return }
        try TextFiles.write((given?.revealed ?? Hexadecimal.text(SecretBytes.random(count: 32))) + "\n", to: token, mode: 0o600)
        chmod(token, 0o600)
        if let owner { chown(token, owner.pw_uid, owner.pw_gid) }
    }

    /// Root writes for the service user: the owner of the data, else `postgres`.
    private func owner(_ configuration: NodeConfiguration) -> passwd? {
        guard geteuid() == 0 else { return nil }
        let status = configuration.postgresql?.dataDirectory.flatMap { MachineInspection.status($0) }
        if let status, status.st_uid != 0 { return getpwuid(status.st_uid)?.pointee }
        return getpwnam("postgres")?.pointee
    }

    /// The token of a member cannot be asked for; with one of its own, this node alone would accept it.
    private func copying(_ token: String?) -> [String] {
        guard let token, let join = input.join else { return [] }
        let host = ConfigurationInit.host(of: join)
        let named = host.contains(":") ? "[\(host)]" : host
        return ["scp \(named):/etc/pgbastion/api-token \(token)  # one token for all nodes"]
    }

    /// Of `HOST[:PORT]` or a URL.
    static func host(of member: String) -> String {
        let place = member.split(separator: "://", maxSplits: 1).last.map { $0.prefix { $0 != "/" } } ?? ""
        return HostAndPort(String(place), defaultPort: 8300)?.host.text ?? String(place)
    }

    private func next(_ configuration: NodeConfiguration, _ token: String?) -> [String] {
        let path = TypedPath.absolute(file)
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

    /// The directory of the file.
    private var folder: String { "/" + TypedPath.absolute(file).split(separator: "/").dropLast().joined(separator: "/") }
}

/// PostgreSQL where Debian's packages put it.
struct DebianLayout {
    static let programs = "/usr/lib/postgresql"
    static let clusters = "/var/lib/postgresql"

    var version: Int
    var binDirectory: String
    var dataDirectory: String
    var hasData: Bool

    /// The newest version with data, else the newest with programs; nil when there are no programs.
    static func newest(programs: String = DebianLayout.programs, clusters: String = DebianLayout.clusters) -> DebianLayout? {
        let versions = TextFiles.entries(programs).compactMap { Int($0) }.sorted(by: >).filter {
            access("\(programs)/\($0)/bin/postgres", X_OK) == 0
        }
        let found = versions.map { version in
            let data = "\(clusters)/\(version)/main"
            // The directory of another user cannot be looked into; that it is there says enough.
            let isThere = MachineInspection.status(data) != nil
            let isEmpty = access(data, R_OK | X_OK) == 0 && TextFiles.entries(data).isEmpty
            return DebianLayout(
                version: version, binDirectory: "\(programs)/\(version)/bin", dataDirectory: data, hasData: isThere && !isEmpty)
        }
        return found.first { $0.hasData } ?? found.first
    }
}

/// A configuration file from `section.key` and value.
struct ConfigurationText {
    let values: [String: String]

    init(_ values: [String: String]) { self.values = values }

    var text: String {
        let lines = ConfigurationReference.lines { key, name in
            values[key.name].map { ["\(name): \(ConfigurationText.scalar($0))"] } ?? []
        }
        return "# Written by `pgbastion config init`; every other key has its default: `pgbastion config show --effective`.\n"
            + lines.joined(separator: "\n") + "\n"
    }

    /// Plain where YAML allows it; a list `[a, b]` keeps its brackets, and a method of `postgresql.clone` is YAML already.
    static func scalar(_ value: String) -> String {
        if value.contains("{name: ") { return value }
        if value.hasPrefix("["), value.hasSuffix("]") {
            let parts = value.dropFirst().dropLast().split(separator: ",").map { $0.drop { $0 == " " } }
            return "[" + parts.map { scalar(String($0)) }.joined(separator: ", ") + "]"
        }
        let isPlain =
            value.utf8.allSatisfy {
                (48...57).contains($0) || (65...90).contains($0) || (97...122).contains($0)
                    || [UInt8(ascii: "."), 0x2F, 0x5F, 0x2D].contains($0)
            } && !value.hasPrefix("-")
        // A plain colon is fine inside a word: addresses and durations stay readable; everything else is quoted.
        if isPlain { return value }
        return "\"" + value.map { $0 == "\"" || $0 == "\\" ? "\\\($0)" : String($0) }.joined() + "\""
    }
}
