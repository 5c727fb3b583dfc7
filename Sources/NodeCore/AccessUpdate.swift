import ClusterModel
import FailoverCore

/// What the shell needs to keep the access rules and the secrets, published whenever it changes.
package struct AccessUpdate: Sendable, Hashable {
    package struct Server: Sendable, Hashable {
        package var endpoint: PeerEndpoint
        /// `AccessFacts.digest` of its latest report.
        package var digest: String?
    }

    /// The data nodes.
    package var servers: [Server] = []
    /// Of all members, this node included.
    package var memberHosts: [String] = []
    /// RA14: false while the state is that of an old snapshot, or from before this node joined. Nothing is written from such a state.
    package var isCurrent: Bool = false
    package var isEnforced: Bool = false
    package var rules: AccessRulesRecord?
    /// This node's server is the cluster's first, and its rules are to become the cluster's.
    package var suppliesFirstRules: Bool = false
    /// AG24: every server offers TLS.
    package var offersTLS: Bool = false
    package var secrets: ClusterSecrets?

    package init() {}

    init(state: ClusterState, reports: ReportStore, identity: NodeIdentity, isReplayed: Bool) {
        let members: [NodeRecord] = state.memberNodes
        servers = members.filter { $0.kind == .data }.map {
            Server(endpoint: PeerEndpoint($0), digest: reports[$0.name]?.report.facts?.access?.digest)
        }
        memberHosts = members.map(\.host)
        isCurrent = isReplayed && members.contains { $0.memberID == identity.memberID }
        isEnforced = state.enforcesAccessRules
        rules = state.accessRules
        let isFirst: Bool = state.isStandby ? state.standby?.source == identity.name : state.primary?.memberID == identity.memberID
        suppliesFirstRules = state.awaitsFirstAccessRules && isFirst && reports[identity.name]?.report.facts?.server != nil
        offersTLS = state.encryption != nil
        secrets = state.secrets
    }
}

extension ClusterObservation {
    /// The data nodes whose reported rules are not the same as those of `node`.
    func nodesWithOtherAccessRules(than node: NodeName) -> [NodeName] {
        func digest(_ name: NodeName) -> String? { currentReport(of: name, at: now)?.facts?.access?.rulesDigest }
        guard let own = digest(node) else { return [] }
        return state.dataNodes.map(\.name).filter { digest($0) ?? own != own }
    }
}
