import ClusterModel
import NIOCore
import Secrecy

/// Who has proven to know the secret, who is let in without it, and what changes when secrets do.
extension TransportCore {
    /// The first byte of somebody's connection arrived.
    func welcome(_ connection: PeerConnection, isTLS: Bool, _ server: TLSContext?) -> TLSHandler? {
        connection.isUndecided = false
        if isTLS {
            connection.tls = server.map { TLSHandler($0) }
            if server == nil { connection.close(BastionError(.unavailable, "this node has no cluster secret")) }
            return connection.tls
        }
        connection.isStranger = !isWelcome(connection)
        return nil
    }

    /// Whether a connection that proved nothing is taken as a member's.
    private func isWelcome(_ connection: PeerConnection) -> Bool {
        let rule = handlers.plain()
        // The nodes of one machine may have a token each.
        guard rule != .refused, !connection.isLocal else { return rule != .refused }
        switch rule {
        case .refused: return false
        case .toJoin: return shared.tls()?.server == nil
        case .fromMembers:
            guard let host = connection.remoteHost else { return false }
            return reached.values.contains(host) || links.values.contains { $0[.urgent]?.address.host == host }
        }
    }

    func rulingOfStranger(_ purpose: PeerPurpose) -> Rejection? {
        guard purpose != .probe else { return nil }
        return Rejection(
            code: .forbidden, message: "node \"\(handlers.hello().nodeName)\" requires authentication with the cluster secret")
    }

    static func otherSecret(at place: String) -> BastionError {
        BastionError(
            .forbidden, "authentication with the node at \(place) failed: the cluster secrets differ",
            hint: "give all nodes of the cluster the same raft.secret_file, or the same api.auth_token")
    }

    /// Whether a new connection would prove no more than this one.
    func isBest(_ connection: PeerConnection) -> Bool { shared.tls()?.isBest(connection.tls?.sharedKey) ?? true }

    /// Replaces what can be replaced; what proved a secret that counts no more ends after a while in any case.
    func renewAll() {
        for link in links.values.flatMap(\.values) { link.renew() }
        guard !connections.isEmpty else { return }
        loop.assumeIsolated().scheduleTask(in: .nanoseconds(settings.retirement.inNanoseconds)) { [weak self] in
            guard let self, let contexts = shared.tls() else { return }
            for connection in connections.values {
                if let key = connection.tls?.sharedKey, !contexts.isValid(key) { connection.close() }
            }
        }
    }

    func closeRefusedPlain() {
        guard handlers.plain() == .refused else { return }
        for connection in connections.values where connection.tls == nil && !connection.isUndecided { connection.close() }
    }
}
