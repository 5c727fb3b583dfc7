import ClusterModel

/// The times and limits of the failover policy, from the configuration (`failover.*`).
package struct PolicySettings: Sendable, Hashable {
    package enum CrashPolicy: String, Sendable, Hashable { case auto, restart, promote }

    package var confirmationPeriod: Duration = .zero
    /// Mode `off`: a replica further behind is not promoted automatically; 0 = unlimited.
    package var maxLagBytes: UInt64 = 1 << 20
    package var unresponsiveAfter: Duration = .seconds(30)
    /// DE4: how long one write may take on the primary's disk.
    package var diskStallTimeout: Duration = .seconds(10)
    /// LE15: how long a primary without a lease stays suspended; zero: it is killed at once.
    package var suspensionTimeout: Duration = .seconds(60)
    /// `postgresql.health_interval`.
    package var healthInterval: Duration = .seconds(1)
    package var primaryStartTimeout: Duration = .seconds(30)
    package var promoteTimeout: Duration = .seconds(10)
    package var degradeAfter: Duration = .seconds(3)
    /// `synchronous.mode` of this node's file, a proposal for the cluster; nil: the cluster keeps the one it has.
    package var synchronousMode: SynchronousMode?
    /// The file says `auto`, which takes back a mode that the cluster was given.
    package var isSynchronousModeAutomatic: Bool = false
    /// `synchronous.node_count` of this node's file, a proposal for the cluster; nil: the cluster keeps the one it has.
    package var synchronousNodeCount: Int?
    /// `synchronous.named_standbys`: the synchronous set has no more members than a commit waits for.
    package var namesStandbys: Bool = false
    package var onPostmasterCrash = CrashPolicy.auto
    /// `failover.primary_lease` of this node's file; nil: the cluster keeps the one it has.
    package var leaseMilliseconds: Int64?
    package var pauseLeaseMilliseconds: Int64 = 30_000
    package var replicaMaxLagBytes: UInt64 = 16 << 20
    /// PX4; nil: the replica port serves data of any age.
    package var replicaMaxAge: Duration? = .seconds(10)
    package var restartHoldMilliseconds: Int64 = 60_000
    /// `node.tags` of this node's file, a proposal for the cluster.
    package var tags = NodeTagValues()
    /// `node.site`.
    package var site: String?
    /// Of this node's file, a proposal for the cluster.
    package var sites: SiteSettings = SiteSettings()
    /// `standby_cluster` of this node's file, a proposal for the cluster.
    package var standbyUpstream: StandbyUpstream?
    /// D8: this node becomes no primary without its watchdog device.
    package var requiresWatchdog = false
    /// `hooks.before_promotion` of this node's file.
    package var asksBeforePromotion = false
    /// `postgresql.permanent_slots`.
    package var permanentSlots: [PermanentSlot] = []
    /// Set if this node's server replicated synchronously when it was adopted, or taken over from another HA manager.
    package var inheritedStandbys: InheritedStandbys?
    /// `postgresql.parameters`: the managed settings of a cluster that this node creates.
    package var initialParameters: [String: String] = [:]
    /// `postgresql.local_parameters`.
    package var localParameters: [String: String] = [:]

    // Limits that are not configurable.
    /// DE3: for how long every witness must say that the server hangs.
    package var hangsAfter: Duration = .seconds(2)
    /// SE6: how long to wait for more answers once a proven candidate exists.
    package var pledgeGrace: Duration = .milliseconds(300)
    /// SE6: the same while only a stopped server is proven and running replicas have not answered yet.
    package var pledgeWaitForReplicas: Duration = .seconds(5)
    /// DE4: so long after a bad result of its disk a node is the last choice.
    package var diskSuspicion: Duration = .seconds(60)
    /// SE6, mode `off`: after the first answer.
    package var pledgeWaitWithoutProof: Duration = .seconds(1)
    /// Asking again while there is no proof.
    package var pledgeRetry: Duration = .seconds(1)
    /// A node whose promotion failed may be tried again after this time without any other candidate (SE10).
    package var retryExcluded: Duration = .seconds(2)
    /// SE6: how long an operator's choice of the new primary stands without a proof for it.
    package var fixedTargetTimeout: Duration = .seconds(30)
    package var leaseTimeout: Duration = .seconds(3)
    /// Counted from the last progress, like `stopTimeout`, `primaryStartTimeout` and `promoteTimeout`.
    package var checkpointTimeout: Duration = .seconds(60)
    /// What a switchover gives a proxy that reports nothing.
    package var holdTime: Duration = .milliseconds(30)
    /// PX14: how long a switchover waits for open transactions.
    package var switchoverDrainTimeout: Duration = .seconds(3)
    /// D39: fast stop, then the backends are terminated.
    package var stopTimeout: Duration = .seconds(5)
    package var receiveTimeout: Duration = .seconds(2)
    /// A demotion waits this much longer than `stopTimeout` for the other cluster to confirm the last record.
    package var upstreamTimeout: Duration = .seconds(5)
    package var settleTimeout: Duration = .seconds(30)
    /// Exactly one data node for this long makes the lease endless.
    package var soleAfter: Duration = .seconds(30)
    /// DE7: a report older than this says nothing.
    package var reportMaxAge: Duration = .milliseconds(1500)
    /// Another node streams from the followed cluster when the one that did is away for this long.
    package var sourceLostAfter: Duration = .seconds(5)
    /// How long the first promotion of a standby cluster waits for silent nodes.
    package var standbyAnswers: Duration = .seconds(5)

    package init() {}
}
