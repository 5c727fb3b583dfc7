import ClusterModel

/// AG24: replication between members becomes encrypted step by step, so that no stream breaks: first every server offers TLS, then
/// everybody insists on it, then the servers do. No step is taken back.
extension FailoverPolicy {
    func encryptReplication(_ c: PolicyContext, _ d: inout PolicyDecision) {
        guard let cluster = c.state.cluster, c.state.requiresProof, !c.state.isStandby, c.state.barrier == nil,
            c.state.operation == nil, let primary = c.state.primary, primary.phase == .serving,
            // A step makes the replicas connect again, and one of version 1.2.0 does not test that first (AG22).
            c.state.dataNodes.allSatisfy({ c.fresh($0.name)?.loginRefusal == nil })
        else { return }
        let servers = c.state.dataNodes.map { c.fresh($0.name)?.facts?.server }
        switch c.state.encryption {
        case nil:
            let allOffer = servers.allSatisfy { $0?.encryption?.isProven == true }
            if allOffer { d.propose(.encryptReplication(.demanded), ["AG24"]) }
        case .demanded:
            // A replica that follows another one is seen there.
            let replicas = servers.flatMap { $0?.replicas ?? [] }
            guard c.fresh(primary.node)?.facts?.server != nil else { return }
            let followers = c.state.dataNodes.map(\.name).filter { $0 != primary.node && !c.state.isTaggedNostream($0) }
            let names = Set(followers.map { applicationName(cluster: cluster.id, node: $0) })
            let isComplete = names.isSubset(of: replicas.filter { $0.isEncrypted == true }.map(\.applicationName))
            // Streams of other programs with the same role would be refused when they connect again.
            if isComplete, replicas.allSatisfy({ $0.isEncrypted != false }) { d.propose(.encryptReplication(.enforced), ["AG24"]) }
        case .enforced: return
        }
    }
}
