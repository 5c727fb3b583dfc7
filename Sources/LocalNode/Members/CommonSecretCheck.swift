import ClusterModel
import ConfigFiles
import Host
import Operations

/// For `config validate`, which `upgrade-check --binary` of version 1.2.0 runs: members that have no secret in common would lose each
/// other in the upgrade.
struct CommonSecretCheck {
    let configuration: NodeConfiguration

    var problem: String? {
        // Version 1.2.0 writes this file once every member has authenticated.
        let hasAuthenticated: Bool = Files.exists(configuration.node.stateDirectory + "/feature-level")
        guard !hasAuthenticated, configuration.raft.tls == nil, configuration.raft.secret == nil,
            !RememberedMembers(configuration).load().isEmpty, MemberSecrets.load(for: configuration).rotated.isEmpty
        else { return nil }
        return "the members share no cluster secret, which this version requires; \(CommonSecret.remedy)"
    }
}
