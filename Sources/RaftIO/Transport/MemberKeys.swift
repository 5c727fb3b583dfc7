import ClusterModel
import Secrecy
import Synchronization

/// What a node proves on the Raft port (RA22).
package struct MemberKeys: Sendable, Hashable {
    /// From the cluster secrets. The first one is shown to others; all are believed.
    let all: [SharedKey]
    /// From the API token. It admits a probe and a request to join, and carries `handed` to the address of a member.
    let joining: SharedKey?
    let handed: Secret?

    /// Slow on purpose, about 50 ms for each secret that is new to this process.
    ///
    /// - Parameters:
    ///   - secrets: Without any, the node has a key that nobody shares.
    ///   - handed: The secret for a member that has only the token.
    package init(secrets: [Secret], token: Secret? = nil, handed: Secret? = nil) {
        all = (secrets.isEmpty ? [MemberKeys.unshared] : secrets.map { Array($0.revealed.utf8) }).map(MemberKeys.key)
        // No line of a file has a line end, so this differs from every cluster secret.
        joining = token.map { MemberKeys.key(Array("joining\n\($0.revealed)".utf8)) }
        self.handed = handed
    }

    private static let unshared: [UInt8] = SecretBytes.random(count: 32)

    /// Each transport asks for the same keys at its start, and again with every reload. Limit: the newest eight are remembered.
    private static let known = Mutex<[(secret: [UInt8], key: SharedKey)]>([])

    private static func key(_ secret: [UInt8]) -> SharedKey {
        if let known = known.withLock({ $0.first { $0.secret == secret }?.key }) { return known }
        let key = SharedKey(secret: secret)
        known.withLock { $0 = ($0 + [(secret, key)]).suffix(8) }
        return key
    }
}
