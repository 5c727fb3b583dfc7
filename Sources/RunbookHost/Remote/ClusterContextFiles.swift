import ClusterModel
import Host
import LocalNode
import Operations
import Recovery

/// `machine.context`: a context with the cluster's name, and beside it the files that the operator needs without the nodes.
struct ClusterContextFiles {
    let contexts: String?
    let state: StatePlace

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

    /// - Returns: Lines for the operator.
    func save(_ node: PeerSettings) throws(BastionError) -> String {
        guard let port = node.apiPort else { return "no context was saved: the API listens only on loopback; use --on NODE --ssh" }
        guard let name = state.string("cluster.name"), let id = state.string("cluster.id"), let contexts, let token = node.token,
            let authorities = node.authorities, let authorityFile = ContextTrust.file(name, contexts: contexts)
        else { throw BastionError(.preconditionFailed, "cannot save a context without HOME, a running cluster and its API token") }
        try Self.requireFree(name: name, hosts: hosts, contexts: contexts)
        // The ID keeps the passphrase of an earlier cluster with this name from being overwritten.
        let directory: String = "\(Paths.enclosingDirectory(of: contexts))/clusters/\(name)-\(id)"
        try ContextFile.write(token + "\n", to: directory + "/api-token")
        try ContextFile.write(authorities, to: authorityFile)
        for file in node.pgBackRestFiles { try ContextFile.write(file.text, to: "\(directory)/\(file.path)") }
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
        return saved + (node.pgBackRestFiles.isEmpty ? "" : "\nkeep a copy of \(directory)/pgbackrest.conf: no restore works without it")
    }
}
