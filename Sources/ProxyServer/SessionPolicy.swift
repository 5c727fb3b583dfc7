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
    private let passThroughServers: Set<NodeName>

    init(settings: ProxySettings, tls: ProxyTLS?, servers: [NodeName: ServerAccess]) {
        self.settings = settings
        self.tls = tls
        self.servers = servers
        passThroughServers = Set(servers.filter(\.value.needsPassThrough).keys)
    }

    func encryption(under table: RoutingTable) -> ClientEncryption {
        // As for a direct connection. The session would be unencrypted behind the proxy.
        if let primary = table.primary, servers[primary.node]?.tls == .off { return .decline }
        let terminates: Bool =
            settings.tlsMode == .terminate || (settings.tlsMode == .auto && table.enforcesAccess && !needsPassThrough(under: table))
        if terminates { return tls.map { .terminate($0.towardsClients) } ?? .decline }
        // An upgraded cluster whose servers have only the generated certificate has never offered TLS to clients.
        return table.isPlain && settings.tlsMode == .auto && !table.enforcesAccess ? .decline : .passThrough
    }

    /// The rules of a removed node stay known, so only the servers in rotation count while there is a primary.
    private func needsPassThrough(under table: RoutingTable) -> Bool {
        guard !passThroughServers.isEmpty, let primary = table.primary else { return !passThroughServers.isEmpty }
        return ([primary] + table.replicas).contains { passThroughServers.contains($0.node) }
    }

    /// Whether a server that has not proven itself by SCRAM may be believed. An operator's own certificate cannot be verified.
    func trusts(_ server: Connection?, as node: NodeName) -> Bool {
        guard let session = server?.tls, servers[node]?.tls == .clusterCertificate else { return true }
        return tls?.isSignedByCluster(session) ?? false
    }
}
