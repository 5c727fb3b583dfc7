import ClusterModel
import Secrecy

/// How connections are protected, in both directions; made anew when certificates or secrets change.
struct TLSContexts: Sendable {
    /// One for each way to dial, the best one first.
    let clients: [TLSContext]
    /// The last way, with the API token.
    private(set) var joiningClient: TLSContext?
    let server: TLSContext
    /// nil: certificates decide instead of a secret.
    let keys: MemberKeys?

    /// Certificates of an authority, for both sides.
    init(_ files: TransportTLS) throws(BastionError) {
        let identity = TLSContext.Identity(certificate: files.certificatePath, key: files.keyPath)
        let trust = files.caPath.map { TLSContext.Trust.authorities($0) } ?? .everybody
        do throws(TLSError) {
            clients = [try .client(identity, trust: trust, acceptsReachedAddress: true)]
            server = try .server(identity, trust: trust)
        } catch {
            throw BastionError(
                .invalidConfiguration, "cannot use the TLS files of the peer connections",
                detail: "certificate \"\(files.certificatePath)\", key \"\(files.keyPath)\": \(error)")
        }
        keys = nil
    }

    /// - Parameter mark: The same for the whole life of a transport.
    init(_ keys: MemberKeys, mark: [UInt8]) throws(BastionError) {
        do throws(TLSError) {
            clients = try keys.all.map { key throws(TLSError) in try .client(KeyRing([key], mark: mark)) }
            server = try .server(KeyRing(keys.all + [keys.joining].compactMap(\.self), mark: mark))
            if let key = keys.joining { joiningClient = try .client(KeyRing([key], mark: mark)) }
        } catch {
            throw BastionError(.internal, "TLS cannot be used with the cluster's secret", detail: "\(error)")
        }
        self.keys = keys
    }

    /// Whether a new connection could not be protected better than one with this key.
    func isBest(_ key: SharedKey?) -> Bool { key == keys?.all.first }

    /// Whether a connection with this key is a member's.
    func admitsMember(_ key: SharedKey?) -> Bool { keys.map { keys in key.map(keys.all.contains) ?? false } ?? true }
}
