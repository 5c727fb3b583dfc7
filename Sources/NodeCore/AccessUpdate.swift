import ClusterModel
import FailoverCore

/// What the shell needs to keep the access rules and the secrets, published whenever it changes.
package struct AccessUpdate: Sendable, Hashable {
    package struct Server: Sendable, Hashable {
        package var endpoint: PeerEndpoint
        /// `AccessFacts.digest` of its latest report.
        package var digest: String?
        package var rulesDigest: String?
    }

    /// The data nodes.
    package var servers: [Server] = []
    /// Of all members, this node included.
    package var memberHosts: [String] = []
    /// RA14: false while the state is that of an old snapshot, or from before this node joined. Nothing is written from such a state.
    package var isCurrent: Bool = false
    /// A member's proxy applies the rules, but shows no certificate; nil while a data node has not reported its version.
    package var hasOldProxy: Bool?
    package var rules: AccessRulesRecord?
    /// This node's server runs as the primary, or as a standby cluster's source. An edit of its rules changes the cluster's.
    package var suppliesRules: Bool = false
    /// It does, and the cluster has never had rules.
    package var suppliesFirstRules: Bool = false
    /// AG24: every server offers TLS.
    package var offersTLS: Bool = false
    package var secrets: ClusterSecrets?

    package init() {}

    init(state: ClusterState, reports: ReportStore, identity: NodeIdentity, isReplayed: Bool) {
        let members: [NodeRecord] = state.memberNodes
        servers = members.filter { $0.kind == .data }.map {
            let facts: AccessFacts? = reports[$0.name]?.report.facts?.access
            return Server(endpoint: PeerEndpoint($0), digest: facts?.digest, rulesDigest: facts?.rulesDigest)
        }
        memberHosts = members.map(\.host)
        isCurrent = isReplayed && members.contains { $0.memberID == identity.memberID }
        let isOld: Bool = members.contains { reports[$0.name]?.report.version.hasPrefix("1.2.") == true }
        let isUnknown: Bool = members.contains { $0.kind == .data && reports[$0.name] == nil }
        // Safety: a proxy that does not apply the rules would hand `trust` to every client.
        hasOldProxy = !state.enforcesAccessRules ? false : isOld ? true : isUnknown ? nil : false
        rules = state.accessRules
        let isFirst: Bool = state.isStandby ? state.standby?.source == identity.name : state.primary?.memberID == identity.memberID
        suppliesRules = isFirst && reports[identity.name]?.report.facts?.server != nil
        suppliesFirstRules = suppliesRules && state.awaitsFirstAccessRules
        offersTLS = state.encryption != nil
        secrets = state.secrets
    }
}

extension ClusterObservation {
    /// The data nodes whose reported rules are not the same as those of `node`.
    func nodesWithOtherAccessRules(than node: NodeName) -> [NodeName] {
        func facts(_ name: NodeName) -> AccessFacts? { currentReport(of: name, at: now)?.facts?.access }
        guard let own = facts(node) else { return [] }
        return state.dataNodes.map(\.name).filter { facts($0)?.hasOtherRules(than: own) == true }
    }

    /// Why promoting `node` would change who can log in. Nodes that are about to load a new version of the cluster's rules do not count.
    func accessObstacle(promoting node: NodeName, at now: ClockStamp) -> String? {
        func facts(_ name: NodeName) -> AccessFacts? { currentReport(of: name, at: now)?.facts?.access }
        guard let rules = state.accessRules, rules.text != nil, let old = state.primary.flatMap({ facts($0.node) }), let new = facts(node),
            old.differs(from: new, underVersion: rules.version)
        else { return nil }
        return "its access rules differ from the primary's (see `pgbastion hba diff`)"
    }
}
