import Backups
import ClusterModel
import Host
import LocalNode
import Operations
import Recovery

/// `machine.context` and `machine.kit`: a context with the cluster's name, and beside it the recovery kit.
struct ClusterContextFiles {
    let contexts: String?
    let state: StatePlace

    private static let kitName: String = "recovery-kit.json"

    /// Safety: the context of another cluster with the same name is never replaced.
    static func requireFree(name: String, hosts: [String], contexts: String?) throws(BastionError) {
        guard let known = try ContextFile.load(contexts).entry(name),
            !known.endpoints.contains(where: { hosts.contains(ConfigurationInit.host(of: $0)) })
        else { return }
        throw BastionError(
            .preconditionFailed, "context \"\(name)\" belongs to another cluster", detail: known.endpoints.joined(separator: ", "),
            hint: "choose another name for the cluster, or run `pgbastion context remove \(name)`")
    }

    var hosts: [String] {
        (state.find("nodes")?.elements ?? []).compactMap { $0["address"]?.string.flatMap { HostAndPort($0, defaultPort: 8300)?.host.text } }
    }

    /// The ID keeps the kit of an earlier cluster with this name from being replaced.
    private var directory: String? {
        guard let contexts, let name = state.string("cluster.name"), let id = state.string("cluster.id") else { return nil }
        return "\(Paths.enclosingDirectory(of: contexts))/clusters/\(name)-\(id)"
    }

    /// - Returns: Lines for the operator.
    func saveKit(of node: RemoteRunNode, repository: String?) async throws(BastionError) -> String {
        guard let directory else { throw BastionError(.preconditionFailed, "cannot save the recovery kit without HOME and a cluster") }
        let kit: RecoveryKit = try await node.prepareKit(repository: repository)
        let path: String = "\(directory)/\(Self.kitName)"
        try DurableFiles.makeDirectories(directory, mode: 0o700)
        try await KitDestination(parsing: path).save(kit)
        _ = try await node.ask(.adoptKit(kit))
        return (["saved the recovery kit in \(path)"] + kit.otherNeeds.map { "besides the kit, a restore needs \($0)" }).joined(
            separator: "\n")
    }

    /// - Returns: Lines for the operator.
    func saveContext(of machine: RemoteRunNode, runID: String, fencing: UInt64?) async throws(BastionError) -> String {
        let node: PeerSettings = try await machine.settings()
        guard let port = node.apiPort else { return "no context was saved: the API listens only on loopback; use --on NODE --ssh" }
        guard let name = state.string("cluster.name"), let directory, let contexts, let authorities = node.authorities,
            let authorityFile = ContextTrust.file(name, contexts: contexts)
        else { throw BastionError(.preconditionFailed, "cannot save a context without HOME and a running cluster") }
        try Self.requireFree(name: name, hosts: hosts, contexts: contexts)
        try ContextFile.write(try await Self.newToken(from: machine, runID: runID, fencing: fencing) + "\n", to: directory + "/api-token")
        try ContextFile.write(authorities, to: authorityFile)
        var file: ContextFile = try ContextFile.load(contexts)
        let known: ClusterContext? = file.entry(name)
        file.entries.removeAll { $0.name == name }
        file.entries.append(
            ClusterContext(
                name: name, endpoints: hosts.map { "https://\($0.contains(":") ? "[\($0)]" : $0):\(port)" }, authorityFile: authorityFile,
                tokenFile: directory + "/api-token", output: known?.output, isProtected: known?.isProtected ?? false))
        file.current = file.current ?? name
        try file.save(contexts)
        let saved: String = "saved context \"\(name)\"" + (file.current == name ? "" : "; select it with `pgbastion context use \(name)`")
        let kit: String = "\(directory)/\(Self.kitName)"
        return saved + (Files.exists(kit) ? "\nkeep a copy of \(kit): no restore works without it" : "")
    }

    /// An admin token that is named after this user and machine, so that it can be revoked alone. An earlier one is rotated.
    private static func newToken(from node: RemoteRunNode, runID: String, fencing: UInt64?) async throws(BastionError) -> String {
        let words: String = "context-\(UserAccount.current?.name ?? "user")-\(OwnPlace.shortHostName)"
        let name: JSONValue = .string(String(words.filter { $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0)) }.prefix(64)))
        func call(_ operation: String, _ input: JSONValue) async throws(BastionError) -> JSONValue {
            var call: DaemonCall = DaemonCall(operation: operation, input: input, requestID: .random("runbook-"), timeout: .seconds(30))
            (call.runID, call.fencing) = (runID, fencing)
            return try await node.invoke(call).get()
        }
        let answer: JSONValue
        do throws(BastionError) { answer = try await call("token.rotate", ["name": name]) } catch {
            guard error.code == .notFound else { throw error }
            answer = try await call("token.create", ["name": name, "role": "admin"])
        }
        guard let value = answer["value"]?.string else { throw BastionError(.failed, "the cluster did not show the context's new token") }
        return value
    }
}
