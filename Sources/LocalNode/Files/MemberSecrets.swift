import ClusterModel
import ConfigFiles
import Digests
import FailoverCore
import FoundationEssentials
import Host

/// The cluster secrets that a node accepts besides the configured ones. They are kept outside the Raft directory, because they are
/// needed to reach the other members before any log entry is applied, and by commands that run without a daemon.
package struct MemberSecrets: Sendable, Codable, Hashable {
    /// From `secrets rotate`; the first one is current.
    package var rotated: [Secret] = []
    /// See `ClusterSecrets.retired`.
    package var retired: [String] = []
    /// While the API token is the cluster secret: the tokens of this node that other members may still use, the oldest first.
    package var tokens: [Secret] = []

    package init() {}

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
        for secret in rotated + configured(in: configuration) where !all.contains(secret) { all.append(secret) }
        return all
    }

    /// Those that come from the configuration, now or before a reload, and are not retired.
    package func configured(in configuration: NodeConfiguration) -> [Secret] {
        let own: [Secret] = [configuration.ownClusterSecret, configuration.raft.previousSecret].compactMap { $0 }
        let former: [Secret] = configuration.raft.secret == nil ? tokens.reversed() : []
        return (own + former).filter { !retired.contains(MemberSecrets.digest(of: $0)) }
    }

    /// Takes over the configuration and the replicated state. A restored state has no secrets, and the members go on with theirs.
    package mutating func update(from configuration: NodeConfiguration, state: ClusterSecrets?) {
        if let state {
            // The first rotation of a restored state knows nothing of the earlier ones.
            rotated = state.memberSecrets + (state.isFinished ? [] : rotated.filter { !state.memberSecrets.contains($0) })
            retired = Array((retired.filter { !state.retired.contains($0) } + state.retired).suffix(64))
        }
        // The other members are most likely to have the oldest one.
        let own: [Secret] = configuration.ownClusterSecret.map { [$0] } ?? []
        let former: [Secret] = configuration.raft.secret == nil ? tokens.filter { !own.contains($0) } : []
        tokens = (former.prefix(1) + former.dropFirst().suffix(1) + own).filter { !retired.contains(MemberSecrets.digest(of: $0)) }
    }

    package static func digest(of secret: Secret) -> String { SHA256.hex(secret.revealed) }
}

extension NodeConfiguration {
    /// `raft.secret_file`, or else the API token.
    package var ownClusterSecret: Secret? { raft.secret ?? api.authToken }
}
