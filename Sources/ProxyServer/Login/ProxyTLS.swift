import AccessRules
import Secrecy
import Synchronization

/// The proxy's TLS contexts, made anew whenever the certificate files change (PX13).
final class ProxyTLS: Sendable {
    let towardsClients: TLSContext
    /// It accepts any certificate: SCRAM with channel binding authenticates the server, and `isSignedByCluster` does where that is not used.
    let towardsServers: TLSContext
    /// The same with the node's certificate. Only for a line that asks for it: a server with the operator's CA would reject it.
    let asMember: TLSContext
    private let identity: TLSContext.Identity
    private let limited: Mutex<[TLSLimits: TLSContext]> = Mutex([:])
    private let authorities: [String]
    /// Channel bindings of the certificates that have been verified.
    private let verified: Mutex<Set<[UInt8]>> = Mutex([])

    init(files: ProxySettings.TLSFiles) throws(TLSError) {
        identity = files.identity
        towardsClients = try .postgresServer(files.identity)
        towardsServers = try .client(trust: .everybody)
        asMember = try .client(files.nodeIdentity, trust: .everybody)
        authorities = try Certificate.read(files.clusterAuthorities).map(\.pem)
    }

    /// It reads the certificate files for limits that are new; nil if that fails.
    func towardsClients(within limits: TLSLimits?) -> TLSContext? {
        guard let limits else { return towardsClients }
        return limited.withLock { contexts in
            if let known = contexts[limits] { return known }
            do throws(TLSError) {
                contexts[limits] = try .postgresServer(
                    identity, minimumVersion: limits.minimumVersion, maximumVersion: limits.maximumVersion, ciphers: limits.ciphers,
                    tls13Ciphers: limits.tls13Ciphers)
            } catch {
                return nil
            }
            return contexts[limits]
        }
    }

    func isSignedByCluster(_ session: TLSSession) -> Bool {
        guard let binding = session.channelBinding else { return false }
        if verified.withLock({ $0.contains(binding) }) { return true }
        guard let certificate = session.peerCertificate, CertificateAuthority.hasSigned(certificate.pem, any: authorities) else {
            return false
        }
        verified.withLock { _ = $0.insert(binding) }
        return true
    }
}
