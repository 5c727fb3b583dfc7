import ClusterModel
import Secrecy

/// How connections are protected, in both directions; made anew when certificates or secrets change.
struct TLSContexts: Sendable {
    /// One for each way to dial, the best one first.
    let clients: [TLSContext]
    /// nil: no connection can prove anything.
    let server: TLSContext?
    private let keys: MemberKeys?
    /// Files decide instead of a secret: then every connection is made with them.
    let usesCertificates: Bool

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
        (keys, usesCertificates) = (nil, true)
    }

    /// - Parameter mark: The same for the whole life of a transport.
    init(_ keys: MemberKeys?, mark: [UInt8]) throws(BastionError) {
        do throws(TLSError) {
            clients = try (keys?.all ?? []).map { key throws(TLSError) in try .client(KeyRing([key], mark: mark)) }
            server = try keys.map { keys throws(TLSError) in try .server(KeyRing(keys.all, mark: mark)) }
        } catch {
            throw BastionError(.internal, "TLS cannot be used with the cluster's secret", detail: "\(error)")
        }
        (self.keys, usesCertificates) = (keys, false)
    }

    /// Whether a new connection could not be protected better than one with this key; nil: it proved nothing.
    func isBest(_ key: SharedKey?) -> Bool { usesCertificates || key == keys?.all.first }

    /// Whether what a connection proved still counts.
    func isValid(_ key: SharedKey) -> Bool { usesCertificates || keys?.all.contains(key) == true }
}
