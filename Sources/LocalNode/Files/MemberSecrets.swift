import ClusterModel
import ConfigFiles
import Digests
import FailoverCore
import FoundationEssentials
import Host
import RaftIO
import Secrecy

/// The cluster secrets that a node accepts besides the configured ones. They are kept outside the Raft directory, because they are
/// needed to reach the other members before any log entry is applied, and by commands that run without a daemon.
package struct MemberSecrets: Sendable, Codable, Hashable {
    package struct TokenReplacement: Sendable, Codable, Hashable {
        /// Of the configured token.
        var digest: String
        var token: Secret
    }

    /// Generated for the cluster, or by `secrets rotate`; the first one is current.
    package var rotated: [Secret] = []
    /// See `ClusterSecrets.retired`.
    package var retired: [String] = []
    /// API tokens that serve as the cluster secret, as in version 1.2.0, until every member accepts the generated one.
    package var tokens: [Secret] = []
    /// From `secrets rotate`, for an API token that the daemon cannot overwrite.
    package var replacement: TokenReplacement?

    package init() {}

    /// Until the new cluster has a CA.
    package static func founding(_ configuration: NodeConfiguration) -> MemberSecrets {
        var secrets: MemberSecrets = MemberSecrets()
        guard configuration.raft.secret == nil, configuration.raft.tls == nil else { return secrets }
        secrets.rotated = [Secret(Hexadecimal.text(SecretBytes.random(count: 32)))]
        return secrets
    }

    /// Empty if the file is missing or cannot be read, as for a user other than the service's.
    package static func load(for configuration: NodeConfiguration) -> MemberSecrets {
        guard let text = Files.text(of: path(for: configuration)) else { return MemberSecrets() }
        do { return try JSONDecoder().decode(MemberSecrets.self, from: Data(text.utf8)) } catch { return MemberSecrets() }
    }

    /// - Parameter owner: For a caller that is not the service user.
    package func save(for configuration: NodeConfiguration, owner: FileOwner? = nil) throws(BastionError) {
        try DurableFiles.replace(PeerCoding.encode(self), at: MemberSecrets.path(for: configuration))
        let copy: String = MemberSecrets.currentPath(for: configuration)
        if rotated.first != nil || Files.text(of: copy) != nil {
            try DurableFiles.replace(rotated.first.map { $0.revealed + "\n" } ?? "", at: copy)
        }
        guard let owner else { return }
        for file in [MemberSecrets.path(for: configuration), copy] where Files.exists(file) {
            guard FileEntry(file).setOwner(owner, followingLink: false) else {
                throw DurableFiles.failure("could not set the owner of", file)
            }
        }
    }

    private static func path(for configuration: NodeConfiguration) -> String { configuration.node.stateDirectory + "/member-secrets.json" }

    /// The current rotated secret alone, as `raft.secret_file` of a new node takes it.
    private static func currentPath(for configuration: NodeConfiguration) -> String {
        configuration.node.stateDirectory + "/cluster-secret"
    }

    /// Every secret that the node accepts, the one that it tries first at the front.
    package func accepted(with configuration: NodeConfiguration) -> [Secret] {
        var all: [Secret] = []
        for secret in tokens(in: configuration) + rotated + configured(in: configuration) where !all.contains(secret) { all.append(secret) }
        return all
    }

    /// What `secrets rotate` has to retire, so that it admits nobody on the Raft port.
    package func retiring(in configuration: NodeConfiguration) -> [Secret] {
        configured(in: configuration) + tokens(in: configuration) + valid([apiToken(in: configuration)])
    }

    /// RA22. Where the operator keeps the cluster secret, the API token admits no node.
    package func keys(with configuration: NodeConfiguration) -> MemberKeys {
        let token: Secret? = configuration.raft.secret == nil ? valid([apiToken(in: configuration)]).first : nil
        return MemberKeys(secrets: accepted(with: configuration), token: token, handed: rotated.first)
    }

    package func apiToken(in configuration: NodeConfiguration) -> Secret? {
        configuration.api.authToken.map { replacement?.digest == MemberSecrets.digest(of: $0) ? replacement?.token ?? $0 : $0 }
    }

    package mutating func replace(configured: Secret, by token: Secret) {
        replacement = TokenReplacement(digest: MemberSecrets.digest(of: configured), token: token)
    }

    private func configured(in configuration: NodeConfiguration) -> [Secret] {
        valid([configuration.raft.secret, configuration.raft.previousSecret])
    }

    private func tokens(in configuration: NodeConfiguration) -> [Secret] {
        configuration.raft.secret == nil ? valid((rotated.isEmpty ? [configuration.api.authToken] : []) + tokens) : []
    }

    private func valid(_ secrets: [Secret?]) -> [Secret] {
        secrets.compactMap(\.self).filter { !retired.contains(MemberSecrets.digest(of: $0)) }
    }

    /// Takes over the replicated state. Former secrets stay valid, behind the new one.
    ///
    /// - Parameter authority: Until the first rotation, and after a restore, the cluster secret is derived from its key. Every member has
    ///   that, and no backup.
    package mutating func update(from configuration: NodeConfiguration, state: ClusterSecrets?, authority: ClusterAuthority?) {
        if replacement?.digest != configuration.api.authToken.map(MemberSecrets.digest) { replacement = nil }
        var current: [Secret] = state?.memberSecrets ?? []
        if state == nil, configuration.raft.secret == nil, configuration.raft.tls == nil, let key = authority?.key.revealed {
            current = [Secret(Hexadecimal.text(HMAC.code(of: Array("cluster secret".utf8), key: Array(key.utf8))))]
        }
        guard !current.isEmpty else { return }
        let isFinished: Bool = state?.isFinished == true
        tokens = isFinished ? [] : Array(Set(tokens(in: configuration))).sorted { $0.revealed < $1.revealed }
        rotated = current + (isFinished ? [] : rotated.filter { !current.contains($0) })
        if let state { retired = Array((retired.filter { !state.retired.contains($0) } + state.retired).suffix(64)) }
    }

    /// What remains in a cluster without a rotation once every member accepts the first of `accepted`.
    ///
    /// - Parameter awaitsNodes: Former members may return with an earlier secret.
    package func withoutFormer(in configuration: NodeConfiguration, awaitsNodes: Bool = false) -> MemberSecrets {
        var reduced: MemberSecrets = self
        reduced.tokens = []
        if !awaitsNodes { reduced.rotated = configuration.raft.secret == nil ? Array(rotated.prefix(1)) : [] }
        return reduced
    }

    package static func digest(of secret: Secret) -> String { SHA256.hex(secret.revealed) }
}

extension NodeConfiguration {
    /// The token in force: `secrets rotate` may have replaced the configured one.
    package var apiToken: Secret? { MemberSecrets.load(for: self).apiToken(in: self) }
}
