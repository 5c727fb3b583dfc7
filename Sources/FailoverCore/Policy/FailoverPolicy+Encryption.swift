import ClusterModel

/// AG24: replication between members becomes encrypted step by step, so that no stream breaks: first every server offers TLS, then
/// everybody insists on it, then the servers do.
extension FailoverPolicy {
    /// How long a server has to be without TLS before nobody insists on it any more: a server that was just taken over has other
    /// settings for a moment.
    static let patienceWithoutTLS = Duration.seconds(10)

    func encryptReplication(_ c: PolicyContext, _ d: inout PolicyDecision) {
        guard let cluster = c.state.cluster, c.state.requiresProof, !c.state.isStandby, c.state.barrier == nil,
            c.state.operation == nil, let primary = c.state.primary, primary.phase == .serving
        else { return }
        let servers = c.state.dataNodes.map { c.fresh($0.name)?.facts?.server }
        if c.state.encryption != nil, let since = memory.withoutTLSSince, c.now.since(since) >= FailoverPolicy.patienceWithoutTLS {
            // An operator has turned it off, or given it a certificate that does not serve. Replication goes on as it can.
            return d.propose(.encryptReplication(nil), ["AG24"])
        }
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

extension PolicyMemory {
    mutating func observeEncryption(_ c: PolicyContext) {
        let known = c.state.dataNodes.map { c.fresh($0.name)?.facts?.server?.encryption }
        if known.contains(where: { $0.map { !$0.isOn || (!$0.isProven && $0.problem != nil) } ?? false }) {
            withoutTLSSince = withoutTLSSince ?? c.now
        } else if !known.contains(nil) {
            // Of a node that is silent for a moment the last word counts.
            withoutTLSSince = nil
        }
    }
}
