import ClusterModel
import FailoverCore

/// Decides when this node sends its report and, on the leader, when it broadcasts the cluster's.
struct ReportScheduler: Sendable {
    enum Trigger { case interval, change }

    private static let interval: Duration = .milliseconds(500)
    /// Limit: changes within this time share one broadcast.
    private static let minimumBroadcastInterval: Duration = .milliseconds(10)
    /// Limit: the same while writes wait for a new primary. Nobody needs the others' reports then, and each broadcast takes processor
    /// time from the shutdown and the promotion.
    private static let intervalInOutage: Duration = .milliseconds(100)

    private(set) var reportedAt: ClockStamp?
    private var reportedKey: ReportKey?
    private(set) var broadcastAt: ClockStamp?
    private(set) var isBroadcastRequested: Bool = false
    private var hasNewOrders: Bool = false
    private(set) var broadcastSequence: UInt64 = 0

    mutating func requestReport() { reportedAt = nil }

    mutating func requestBroadcast(hasNewOrders: Bool = false) {
        isBroadcastRequested = true
        self.hasNewOrders = self.hasNewOrders || hasNewOrders
    }

    /// - Returns: Why the caller must send the report now; nil if it is not due.
    mutating func beginReportIfDue(_ report: NodeReport, now: ClockStamp) -> Trigger? {
        let key = ReportKey(report)
        let isDue: Bool = reportedAt.map { now.since($0) >= Self.interval } ?? true
        let hasChanged: Bool = key != reportedKey
        guard isDue || hasChanged else { return nil }
        reportedAt = now
        reportedKey = key
        return hasChanged ? .change : .interval
    }

    /// - Returns: Whether the caller must broadcast now.
    mutating func beginBroadcastIfDue(during operation: OperationRecord?, now: ClockStamp) -> Bool {
        let isDue: Bool = broadcastAt.map { now.since($0) >= Self.interval } ?? true
        let pause: Duration = hasNewOrders ? .zero : operation?.stopsWrites == true ? Self.intervalInOutage : Self.minimumBroadcastInterval
        let isAllowed: Bool = broadcastAt.map { now.since($0) >= pause } ?? true
        guard isDue || (isBroadcastRequested && isAllowed) else { return false }
        broadcastAt = now
        (isBroadcastRequested, hasNewOrders) = (false, false)
        broadcastSequence += 1
        return true
    }
}

/// The part of a report whose change is told at once.
struct ReportKey: Hashable, Sendable {
    private var guardState: GuardState?
    private var guardIncarnation: GuardIncarnation?
    private var token: FencingToken?
    private var pid: Int32?
    private var gone: Bool?
    private var lowered: [GuardLowering]?
    private var isSuspended: Bool
    private var storage: StorageHealth?
    private var isCheckOverdue: Bool?
    private var isUp: Bool
    private var inRecovery: Bool?
    private var timeline: TimelineID?
    private var receiver: String?
    private var received: LSN?
    private var stopped: StoppedServer?
    private var agentState: String
    private var promoted: PromotionReport?
    private var failed: FencingToken?
    private var settled: UInt64?
    private var results: [String: String?]
    private var replicas: Int
    private var dataID: DataID?
    private var isStopping: Bool
    private var address: VirtualAddressView?
    private var proxy: ProxyReport?
    private var access: String?
    private var upgrade: UpgradeReport?
    private var difference: String?
    private var isSecondWriter: Bool?
    private var isReplayBrief: Bool

    init(_ r: NodeReport) {
        guardState = r.guardStatus?.state
        guardIncarnation = r.guardStatus?.incarnation
        token = r.guardStatus?.token
        pid = r.guardStatus?.postmasterPID
        gone = r.guardStatus?.allProcessesGone
        lowered = r.guardStatus?.lowered
        isSuspended = r.guardStatus?.isSuspended == true
        storage = r.facts?.storage
        isCheckOverdue = r.isCheckOverdue
        isUp = r.facts?.server != nil
        inRecovery = r.facts?.server?.isInRecovery
        timeline = r.facts?.server?.timeline
        receiver = r.facts?.server?.receiver?.status
        // While nothing is received, where reception ended is what a switchover waits for.
        received = r.facts?.server?.receiver == nil ? r.facts?.server?.receivedLSN : nil
        stopped = r.stopped
        agentState = r.agentState
        promoted = r.promoted
        failed = r.failedToken
        settled = r.settledGeneration
        results = r.directiveResults
        replicas = r.facts?.server?.replicas.filter { $0.state == "streaming" }.count ?? 0
        dataID = r.facts?.dataID
        isStopping = r.isStopping
        address = r.address
        proxy = r.proxy
        access = r.facts?.access?.digest
        upgrade = r.upgrade
        difference = r.facts?.readiness?.difference
        isSecondWriter = r.isSecondWriter
        isReplayBrief = ReplayForecast.isBrief(on: r)
    }
}

extension OperationRecord {
    /// Writes wait for the next primary.
    var stopsWrites: Bool { (kind == .switchover || kind == .failover) && [.hold, .stop, .pledge, .promote].contains(phase) }

    /// No step of this phase waits for the facts of that node.
    func isBystander(_ node: NodeName, primary: NodeName?) -> Bool { stopsWrites && node != from && node != to && node != primary }
}
