import AccessRules
import ClusterModel
import Secrecy

/// What the proxy answers to a client's request for encryption (PX13).
enum ClientEncryption {
    case terminate(TLSContext)
    case passThrough
    case decline
}

/// Everything but the routing table that decides how a new session is treated. It is replaced as a whole.
final class SessionPolicy: Sendable {
    let settings: ProxySettings
    /// nil without a usable certificate.
    let tls: ProxyTLS?
    let servers: [NodeName: ServerAccess]
    /// Whose rules need client certificates or GSSAPI.
    private let passThroughServers: [NodeName: ServerAccess]
    /// PX13: with each server's versions and ciphers. A server whose limits could not be applied has none.
    private let contexts: [NodeName: TLSContext]

    init(settings: ProxySettings, tls: ProxyTLS?, servers: [NodeName: ServerAccess]) {
        self.settings = settings
        self.tls = tls
        self.servers = servers
        passThroughServers = servers.filter(\.value.needsPassThrough)
        contexts = servers.compactMapValues { tls?.towardsClients(within: $0.tlsLimits) }
    }

    func encryption(for client: IPHost, under table: RoutingTable) -> ClientEncryption {
        // As for a direct connection. The session would be unencrypted behind the proxy.
        if let primary = table.primary, servers[primary.node]?.tls == .off { return .decline }
        let terminates: Bool =
            settings.tlsMode == .terminate || (settings.tlsMode == .auto && table.enforcesAccess && !passesThrough(client, under: table))
        if terminates {
            // The session's server is not chosen yet; `allows` has the last word.
            let likely: NodeName? = table.primary?.node ?? table.switchover?.target.node ?? table.replicas.first?.node
            return (likely.flatMap { contexts[$0] } ?? tls?.towardsClients).map { .terminate($0) } ?? .decline
        }
        // An upgraded cluster whose servers have only the generated certificate has never offered TLS to clients.
        return table.isPlain && settings.tlsMode == .auto && !table.enforcesAccess ? .decline : .passThrough
    }

    /// The rules of a removed node stay known, so only the servers in rotation count while there is a primary.
    private func passesThrough(_ client: IPHost, under table: RoutingTable) -> Bool {
        passThroughServers.contains { node, server in
            (table.primary == nil || table.primary?.node == node || table.replicas.contains { $0.node == node })
                && ProxyAccess(server: server, proxyAddress: settings.nodeAddress).passesThrough(client: client, mode: settings.tlsMode)
        }
    }

    /// Whether the server would have accepted a client's TLS version and cipher. nil is a client without TLS.
    func allows(_ client: TLSSession?, on node: NodeName) -> Bool {
        guard let client, servers[node]?.tlsLimits != nil else { return true }
        return contexts[node].map(client.isAllowed) ?? false
    }

    /// Whether a server that has not proven itself by SCRAM may be believed. An operator's own certificate cannot be verified.
    func trusts(_ server: Connection?, as node: NodeName) -> Bool {
        guard let session = server?.tls, servers[node]?.tls == .clusterCertificate else { return true }
        return tls?.isSignedByCluster(session) ?? false
    }
}
