import ClusterModel
import NIOCore
import Secrecy

/// What a connection without the cluster secret may do, and what changes when secrets do.
extension TransportCore {
    /// Limit: how long a failed handshake waits to be reported. The other side may be about to try its next key.
    private static let nextKeyDelay: TimeAmount = .milliseconds(200)

    /// RA22: the API token opens no lane. A member that dials one with it hands the cluster secret over, and dials again.
    func rulingOfJoining(_ message: HandshakeMessage) -> Rejection? {
        if let rejection = admission(of: message.hello, purpose: message.purpose) { return rejection }
        guard PeerLane(message.purpose) != nil else { return nil }
        guard let secret = message.secret, handlers.onSecret(message.hello, Secret(secret)) else {
            return Rejection(code: .forbidden, message: "node \"\(handlers.hello().nodeName)\" has another cluster secret")
        }
        return Rejection(code: .unavailable, message: "node \"\(handlers.hello().nodeName)\" is storing the cluster secret")
    }

    func handedSecret() -> Secret? { shared.tls()?.keys?.handed }

    func reportWrongKey(of connection: PeerConnection, failure: BastionError) {
        let (host, address): (String, String) = (connection.remoteHost, connection.remoteAddress)
        guard wrongKeys[host] == nil else { return }
        wrongKeys[host] = loop.assumeIsolated().scheduleTask(in: Self.nextKeyDelay) { [weak self] in
            self?.wrongKeys[host] = nil
            self?.onEvent(.refused(from: address, failure))
        }
    }

    static func otherSecret(at place: String) -> BastionError {
        BastionError(
            .forbidden, "authentication with the node at \(place) failed: the cluster secrets differ",
            hint: "give the node the members' API token, or their raft.secret_file if they have one")
    }

    /// Whether a new connection would prove no more than this one.
    func isBest(_ connection: PeerConnection) -> Bool { shared.tls()?.isBest(connection.tls.sharedKey) ?? true }

    /// Replaces what can be replaced; what proved a secret that counts no more ends after a while in any case.
    func renewAll() {
        for link in links.values.flatMap(\.values) { link.renew() }
        guard !connections.isEmpty else { return }
        loop.assumeIsolated().scheduleTask(in: .nanoseconds(settings.retirement.inNanoseconds)) { [weak self] in
            guard let self, let contexts = shared.tls() else { return }
            for connection in connections.values {
                guard let key = connection.tls.sharedKey else { continue }
                if !contexts.admitsMember(key), key != contexts.keys?.joining { connection.close() }
            }
        }
    }
}
