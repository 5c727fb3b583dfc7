import ClusterModel

/// What a node tells the leader of itself, every 500 ms and on change; never in the log.
package struct NodeReport: Sendable, Codable, Hashable {
    package var node: NodeName
    package var memberID: MemberID
    package var version: String
    package var guardStatus: GuardStatus?
    package var facts: PostgresFacts?
    /// The files of the server that is stopped now; nil while it runs or before it was looked at.
    package var stopped: StoppedServer?
    /// The raw value of an `AgentState`. One that a later release has added is shown and passed on as it is.
    package var agentState: String
    /// The ballot below which this node follows nobody (SE3).
    package var pledgedBallot: FencingToken
    package var promoted: PromotionReport?
    /// SE10: why the promotion of this token failed here.
    package var failedToken: FencingToken?
    package var failure: String?
    /// SE9: the generation whose settings every process has, and whether k members reached F.
    package var settledGeneration: UInt64?
    /// Directive id -> nil when done, else the error.
    package var directiveResults: [String: String?]
    /// RESTART directive id -> seconds in which the server did not answer.
    package var outages: [String: Double]?
    /// The directive that is being carried out.
    package var runningDirective: String?
    package var job: JobProgress
    package var isStopping = false
    /// `http://HOST:PORT` where the node's API is reached; nil from a member that does not say.
    package var apiURL: String?
    /// The version of the managed settings that the server has taken.
    package var parametersVersion: UInt64?
    /// CS6: the digest of the replicated state at the last mark.
    package var stateMark: StateMark?
    /// nil: no virtual address is configured there.
    package var address: VirtualAddressView?
    /// The `FeatureLevel` of the node's program; nil from a member that does not say.
    package var programLevel: UInt32?
    /// What the node's file says of its part in the cluster; nil from a member that does not say.
    package var fileTags: NodeTagValues?
    /// The highest end of WAL that the sender of this node's stream spoke of.
    package var upstreamEnd: LSN?
    /// During a demotion: the other cluster's last answer, and why the last question had none.
    package var upstream: UpstreamIdentity?
    package var upstreamError: String?
    /// Another one with each report that says something new; nil from a member that does not count them.
    package var number: UInt64?
    /// The last report of the leader that this node has; for the leader alone.
    package var heard: UInt64?
    /// SE8: appointed, its server confirms no commit before it serves, whoever streams from it. Always true; 1.2.0 reads it.
    package var acknowledgesWhenServing: Bool?
    /// Appointed, and `hooks.before_promotion` has not answered yet; the node itself limits that time. nil otherwise.
    package var awaitsPromotionHook: Bool?
    /// Why the node refuses to become the primary, beginning with the rule; nil: it does not.
    package var unfitToLead: String?
    /// AG26: how the logical slots of the primary stand on this replica; nil: nobody has looked yet, or it is no replica.
    package var slotCopies: [SlotCopy]?
    /// The primary under which they were looked at.
    package var slotsUnder: FencingToken?
    /// Its server runs on the WAL archive alone, as the tag `nostream` asks; nil otherwise.
    package var isReplayingArchive: Bool?
    /// PX14; nil from a member that does not say.
    package var proxy: ProxyReport?
    /// AG27; nil: it has done no step of a major upgrade since its daemon started.
    package var upgrade: UpgradeReport?
    /// DE3: a health check has gone unanswered for a while, so `facts` may be out of date; nil otherwise.
    package var isCheckOverdue: Bool?
    /// DE8: it knows that its fencing token has ended, and has current evidence that its server is writable; nil otherwise.
    package var isSecondWriter: Bool?
    /// SE18: how fast its replica replays; nil while it keeps up, and from a member that does not say.
    package var replayBytesPerSecond: UInt64?
    /// `node.site`.
    package var site: String?

    package init(node: NodeName, memberID: MemberID, version: String) {
        self.node = node
        self.memberID = memberID
        self.version = version
        programLevel = FeatureLevel.supported
        agentState = AgentState.starting.rawValue
        pledgedBallot = .never
        directiveResults = [:]
        job = JobProgress()
    }

    /// nil for a state that this release does not know.
    package var knownState: AgentState? { AgentState(rawValue: agentState) }
    /// DE1: the guard holds a lease, and the server ended, by a crash or a stop that no operation asked for.
    package var hasStoppedUnderLease: Bool {
        guard let g = guardStatus else { return false }
        return g.state == .armed && g.postmasterPID == nil && g.allProcessesGone
    }
    /// The guard waits for a shutdown checkpoint, or recovery advances.
    var isStoppingOrRecovering: Bool {
        guardStatus?.checkpointBytes != nil || (guardStatus?.postmasterPID != nil && facts?.progress?.isRecovery == true)
    }
    /// Streams from an upstream now.
    package var isStreaming: Bool {
        facts?.server?.isInRecovery == true && facts?.server?.receiver?.status == "streaming"
    }
    /// Gets WAL in the way that its tags ask for.
    package var isFollowing: Bool { isStreaming || isReplayingArchive == true }
    /// The position of its data as far as it is known without asking again.
    package var position: WALPosition? {
        facts?.server?.end ?? stopped?.end
    }
}

/// A node's state in `status`. The raw values are sent between members.
package enum AgentState: String, Sendable {
    case starting, running, streaming, cloning, rewinding, stopped, suspended, fenced, failed
    case catchingUp = "catching_up"
}

extension ServerFacts {
    /// The end of the WAL that it has.
    var end: WALPosition {
        let lsn = isInRecovery ? max(receivedLSN ?? .zero, replayedLSN ?? .zero) : flushLSN ?? .zero
        return WALPosition(timeline: timeline, lsn: lsn)
    }
}

package struct PromotionReport: Sendable, Codable, Hashable {
    package var token: FencingToken
    package var timeline: TimelineID
    package var forkLSN: LSN
    package init(token: FencingToken, timeline: TimelineID, forkLSN: LSN) {
        self.token = token
        self.timeline = timeline
        self.forkLSN = forkLSN
    }
}

/// A report and when it arrived here; `age` of a report that was passed on is added to the arrival.
package struct TimedReport: Sendable, Hashable {
    package var report: NodeReport
    package var at: ClockStamp
    /// AG26: the end of WAL that the node last reported as a primary, in this report or an earlier one.
    package let lastPrimaryPosition: WALPosition?
    package init(report: NodeReport, at: ClockStamp, replacing previous: TimedReport? = nil) {
        self.report = report
        self.at = at
        if let server = report.facts?.server, !server.isInRecovery, let end = server.flushLSN {
            lastPrimaryPosition = WALPosition(timeline: server.timeline, lsn: end)
        } else {
            lastPrimaryPosition = previous?.lastPrimaryPosition
        }
    }
}

/// What the leader tells everybody: all reports with their age, and what it wants each node to do now (CS8: a committed
/// directive is permission; a node acts when the leader of its current term tells it to).
package struct ClusterReport: Sendable, Codable, Hashable {
    package struct Item: Sendable, Codable, Hashable {
        package var report: NodeReport
        package var ageMilliseconds: Int64
        package init(report: NodeReport, ageMilliseconds: Int64) {
            self.report = report
            self.ageMilliseconds = ageMilliseconds
        }
    }
    package var term: UInt64
    package var sequence: UInt64
    package var items: [Item]
    package var orders: [NodeName: NodeOrder]
    package var peers: [PeerView]
    package var votersReachable: Int
    package var splitBrain: Bool
    package init(
        term: UInt64, sequence: UInt64, items: [Item], orders: [NodeName: NodeOrder], peers: [PeerView],
        votersReachable: Int, splitBrain: Bool
    ) {
        self.term = term
        self.sequence = sequence
        self.items = items
        self.orders = orders
        self.peers = peers
        self.votersReachable = votersReachable
        self.splitBrain = splitBrain
    }
}

/// An order of the leader to one node that needs no entry in the log.
package enum NodeOrder: Sendable, Codable, Hashable {
    /// DE1: the crashed server of this token is to be started again in place.
    case restartInPlace(FencingToken)
    /// DE8, DE4: stop being writable under this token.
    case fence(FencingToken, reason: String)
    /// LE12: lower the lease, then confirm.
    case lower(FencingToken, GuardLowering)
}

/// SE3: what a data node answers after it stopped following anybody.
package struct Pledge: Sendable, Codable, Hashable {
    package var ballot: FencingToken
    package var node: NodeName
    package var memberID: MemberID
    package var dataID: DataID?
    package var position: WALPosition
    package var replayed: LSN
    package var history: [TimelineSwitch]
    /// The server is stopped, its guard confirms that no process is left, and this is the end of its WAL.
    package var isStopped: Bool
    package var storage: StorageHealth
    package var isReplayPaused: Bool
    /// SE12: how far the sender knows each node's data to have come; nil from released versions.
    package var knownPositions: [KnownPosition]?
    /// SE12: the sender's guard when it answered; nil from released versions.
    package var guardIncarnation: GuardIncarnation?
    package init(
        ballot: FencingToken, node: NodeName, memberID: MemberID, dataID: DataID?, position: WALPosition, replayed: LSN,
        history: [TimelineSwitch], isStopped: Bool, storage: StorageHealth, isReplayPaused: Bool
    ) {
        self.ballot = ballot
        self.node = node
        self.memberID = memberID
        self.dataID = dataID
        self.position = position
        self.replayed = replayed
        self.history = history
        self.isStopped = isStopped
        self.storage = storage
        self.isReplayPaused = isReplayPaused
    }
}

extension GuardStatus {
    /// LE8: of a new guard, whether the server of its predecessor is gone. A guard starts a standby only after that. An endless lease
    /// needs this second proof, because the agent may start the standby before the Raft leader has seen the first.
    func hasOutlivedServer(leaseMode: LeaseMode) -> Bool {
        if allProcessesGone, postmasterPID == nil { return true }
        return leaseMode == .sole && state == .standby && !mayBeWritable && isAdopted != true
    }
}

extension NodeReport {
    /// SE13: why only an operator may promote this node. The last primary may always go on, as it would without pgbastion.
    package func objectionByDifference(in state: ClusterState) -> String? {
        guard let difference = facts?.readiness?.difference, let last = state.primary?.node, last != node else { return nil }
        return "SE13: \(difference); to promote it anyway, run `pgbastion failover \(node) --override replica.can_take_over`"
    }
}
