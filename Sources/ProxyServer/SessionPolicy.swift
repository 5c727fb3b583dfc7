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
    /// PX19: of all servers, because one that has just started or been promoted has not looked yet.
    let slotReaders: [SlotReaders]
    /// Whose rules need client certificates or GSSAPI.
    private let passThroughServers: [NodeName: ServerAccess]
    /// PX13: with each server's versions and ciphers. A server whose limits could not be applied has none.
    private let contexts: [NodeName: TLSContext]

    init(settings: ProxySettings, tls: ProxyTLS?, servers: [NodeName: ServerAccess]) {
        self.settings = settings
        self.tls = tls
        self.servers = servers
        slotReaders = servers.values.flatMap { $0.slotReaders ?? [] }
        passThroughServers = servers.filter(\.value.needsPassThrough)
        contexts = servers.compactMapValues { tls?.towardsClients(within: $0.tlsLimits) }
    }

    func encryption(for client: IPHost, under table: RoutingTable) -> ClientEncryption {
        // As for a direct connection. The session would be unencrypted behind the proxy.
        if let primary = table.primary, servers[primary.node]?.tls == .off { return .decline }
        guard settings.tlsMode == .terminate || (settings.tlsMode == .auto && !passesThrough(client, under: table)) else {
            return .passThrough
        }
        // The session's server is not chosen yet; `allows` has the last word.
        let likely: NodeName? = table.primary?.node ?? table.switchover?.target.node ?? table.replicas.first?.node
        return (likely.flatMap { contexts[$0] } ?? tls?.towardsClients).map { .terminate($0) } ?? .decline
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

    /// Whether a server that has not proven itself by SCRAM may be believed. An operator's own certificate must be one that the server's
    /// node has published.
    func trusts(_ server: Connection?, as node: NodeName) -> Bool {
        guard let session = server?.tls, let access = servers[node] else { return true }
        if access.tls == .clusterCertificate { return tls?.isSignedByCluster(session) ?? false }
        guard let pins = access.pins else { return true }
        return session.peerCertificate.flatMap { ServerAccess.pin(ofCertificate: $0.pem) }.map(pins.contains) ?? false
    }
}
