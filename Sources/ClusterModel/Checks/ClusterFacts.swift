/// What `ChangeChecks` reads. The Raft leader takes it from its state and reports; a plan takes it from a state document.
package struct ClusterFacts: Sendable {
    package struct Node: Sendable {
        package var name: NodeName
        package var assessment: NodeAssessment
        package var site: String?
        package var isWitness: Bool = false
        package var isDrained: Bool = false
        package var isVoter: Bool = false
        /// It answers the Raft leader.
        package var isInContact: Bool = false
        package var isStreaming: Bool = false
        package var isTaggedNosync: Bool = false
        /// The replica that its tag `replicatefrom` makes it stream from, unless that is the primary.
        package var taggedUpstream: NodeName?
        package var failoverPriority: Int = 1
        /// The end of its WAL.
        package var position: LSN?
        package var isTaggedNostream: Bool = false
        package var lagBytes: UInt64 = 0
        package var isReplayPaused: Bool = false
        package var longestTransactionSeconds: Double = 0
        package var isBaseBackupRunning: Bool = false
        /// A restart, rewind or clone that has not ended.
        package var job: (id: String, kind: String)?

        package init(name: NodeName, assessment: NodeAssessment) {
            self.name = name
            self.assessment = assessment
        }

        /// SE7: its tags let commits wait for it.
        package func mayConfirm(under primary: NodeName?) -> Bool {
            name != primary && !isTaggedNosync && (taggedUpstream == nil || taggedUpstream == primary)
        }
    }

    /// SE1: every commit that was acknowledged under it is on `primary`, and on `required` of the `members`.
    package struct Rule: Sendable, Codable, Hashable {
        package var primary: NodeName
        package var required: Int
        package var members: [NodeName]

        package init(primary: NodeName, required: Int, members: [NodeName]) {
            self.primary = primary
            self.required = required
            self.members = members
        }
    }

    package struct Operation: Sendable {
        package var id: String
        package var kind: String
        package var phase: String
        package var from: NodeName?
        package var to: NodeName?
        package var isAutomatic: Bool

        package init(id: String, kind: String, phase: String, from: NodeName?, to: NodeName?, isAutomatic: Bool) {
            self.id = id
            self.kind = kind
            self.phase = phase
            self.from = from
            self.to = to
            self.isAutomatic = isAutomatic
        }

        /// The new primary serves, and only the replicas still have to follow it.
        var isSettling: Bool { phase == "settle" }
        /// An automatic failover that has appointed nobody yet: an operator who knows more may replace it.
        package var isWaitingForProof: Bool { kind == "failover" && isAutomatic && phase == "pledge" }

        package func involves(_ node: NodeName) -> Bool { from == node || to == node }

        /// Whether a node that this operation involves may be fenced in its present phase.
        package var allowsFence: Bool { isSettling || (kind == "failover" && phase == "pledge") }
    }

    package enum PrimaryPhase: Sendable { case assigned, serving, ended }

    package var nodes: [Node] = []
    package var primary: (name: NodeName, phase: PrimaryPhase)?
    package var operation: Operation?
    package var hasRestartHold: Bool = false
    package var isPaused: Bool = false
    /// `off`, `quorum` or `strict`.
    package var synchronousMode: String = "off"
    /// `synchronous.mode` is `auto`.
    package var isSynchronousModeAutomatic: Bool = false
    /// `synchronous.node_count`.
    package var synchronousCount: Int = 1
    /// The last one is in force; the others are not settled yet (SE2).
    package var rules: [Rule] = []
    package var sitePolicy: SitePolicy = SitePolicy()
    /// The cluster that this one follows as a standby cluster.
    package var upstream: String?

    package init() {}

    package func node(named name: NodeName) -> Node? { nodes.first { $0.name == name } }

    package func isPrimary(_ name: NodeName) -> Bool { primary?.name == name && primary?.phase != .ended }

    /// How many replicas a commit waits for in mode `strict`; 0 in other modes.
    var strictReplicaCount: Int { synchronousMode == "strict" ? rules.last?.required ?? 0 : 0 }

    package var sites: [String] { Set(nodes.compactMap(\.site)).sorted() }

    package var primarySite: String? { primary.flatMap { node(named: $0.name)?.site } }

    /// SE15.
    func needsOperator(for node: Node) -> Bool { sitePolicy.needsOperator(toEnter: node.site, primarySite: primarySite) }

    /// nil if a node is in that site.
    package func objection(toSite site: String) -> BastionError? {
        guard !sites.contains(site) else { return nil }
        return BastionError(
            .notFound, NodeName.isValid(site) ? "no node is in site \"\(site)\"" : "a site name has \(NodeName.form)",
            hint: sites.isEmpty ? "set node.site on every node" : "the sites are \(sites.joined(separator: ", "))")
    }
}

/// What the checks need to know of a node beyond the other fields of the state document.
package struct NodeAssessment: Sendable, Codable, Hashable {
    /// Whether its data may be promoted: `ready`, or why not.
    package var standing: String
    /// Its tags rule it out as the primary.
    package var barred: Bool = false
    /// Its daemon and guard have reported recently.
    package var reporting: Bool = false
    /// `primary` or `standby`; absent unless its server has answered recently.
    package var serverRole: String?
    /// Why the node itself declines to become the primary.
    package var unfitReason: String?
    /// Its postmaster was stopped by a signal.
    package var suspended: Bool = false
    /// It has this cluster's data, which no primary is left to verify.
    package var unverifiedData: Bool = false
    /// Why a logical slot of the primary cannot be synchronized to it.
    package var slotObstacle: String?
    /// Why its server would not start again.
    package var restartObstacle: String?
    /// Why it would not work as the primary, or would stop replay on another replica.
    package var takeoverObstacle: String?
    /// Why it would not give the primary's answers. It is promoted only if an operator names it.
    package var difference: String?
    /// The unlogged relations that it would lose with the primary role; absent if they are disposable.
    package var unloggedRelations: String?

    package init(standing: String) { self.standing = standing }
}
