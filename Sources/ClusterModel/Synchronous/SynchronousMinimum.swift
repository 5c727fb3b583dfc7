/// D20: the least that a commit waits for. While the replicas cannot give it, commits block.
package struct SynchronousMinimum: Sendable, Hashable {
    package var replicas: Int = 0
    /// One of them is outside the primary's site.
    package var isRemote: Bool = false

    /// Commits may be acknowledged on the primary alone.
    package init() {}

    /// Of mode `strict`.
    package init(strictCount: Int, policy: SitePolicy) {
        replicas = strictCount
        isRemote = policy.synchronous == .remote
    }

    /// Of mode `auto`. Two nodes, or two sites, would stop writes whenever either is down, so only three have a minimum.
    ///
    /// - Parameter replicaSites: One entry for each node that commits may wait for, whether it runs or not.
    package init(replicaSites: [String?], primarySite: String?, policy: SitePolicy) {
        replicas = replicaSites.count >= 2 ? 1 : 0
        isRemote = policy.synchronous == .remote && Set(replicaSites.filter { SitePolicy.isRemote($0, from: primarySite) }).count >= 2
    }

    /// - Parameter replicaSites: One entry for each replica that confirms commits.
    package func isMet(replicaSites: [String?], primarySite: String?) -> Bool {
        replicaSites.count >= replicas && (!isRemote || replicaSites.contains { SitePolicy.isRemote($0, from: primarySite) })
    }
}

extension ClusterFacts {
    /// - Parameter removed: A node that is about to leave the cluster.
    package func synchronousMinimum(under primary: NodeName?, without removed: NodeName? = nil) -> SynchronousMinimum {
        guard isSynchronousModeAutomatic, synchronousMode != "off" else {
            return synchronousMode == "strict"
                ? SynchronousMinimum(strictCount: synchronousCount, policy: sitePolicy) : SynchronousMinimum()
        }
        let replicas: [Node] = nodes.filter {
            !$0.isWitness && $0.name != removed && $0.assessment.standing != "refused" && $0.mayConfirm(under: primary)
        }
        return SynchronousMinimum(replicaSites: replicas.map(\.site), primarySite: primary.flatMap(node)?.site, policy: sitePolicy)
    }
}
