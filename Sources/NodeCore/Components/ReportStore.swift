import ClusterModel
import FailoverCore
import RaftCore

/// The latest report of each node and of the leader. Reports are never written to the log.
struct ReportStore: Sendable {
    enum Change {
        case unchanged
        case minor
        /// The `ReportKey` changed, so the leader broadcasts at once.
        case urgent
    }

    /// Limit (CS8): an older leader report is not acted on.
    private static let leaderReportMaxAge: Duration = .milliseconds(1500)

    private let localNode: NodeName
    private(set) var byNode: [NodeName: TimedReport] = [:]
    private(set) var leaderReport: ClusterReport?
    private(set) var leaderReportAt: ClockStamp?
    /// The sequence number of this leader's first broadcast with the current content.
    private(set) var unchangedSince: UInt64 = 0

    init(localNode: NodeName) { self.localNode = localNode }

    subscript(node: NodeName) -> TimedReport? { byNode[node] }

    func freshLeaderReport(term: Term, now: ClockStamp) -> ClusterReport? {
        guard let leaderReport, let at = leaderReportAt, leaderReport.term == term.rawValue, now.since(at) <= Self.leaderReportMaxAge
        else { return nil }
        return leaderReport
    }

    // MARK: Node reports

    mutating func record(_ report: NodeReport, now: ClockStamp) -> Change {
        let previous: NodeReport? = byNode[report.node]?.report
        store(report, at: now)
        guard previous.map({ !report.saysTheSame(as: $0) }) ?? true else { return .unchanged }
        return previous.map(ReportKey.init) != ReportKey(report) ? .urgent : .minor
    }

    /// - Returns: The report with its number, which stays the same while the content does.
    mutating func recordLocal(_ report: NodeReport, term: Term, startedAt: ClockStamp, now: ClockStamp) -> NodeReport {
        var own: NodeReport = report
        let previous: NodeReport? = byNode[localNode]?.report
        let last: UInt64 = previous?.number ?? UInt64(max(0, startedAt.raw))
        own.number = previous.map { report.saysTheSame(as: $0) } ?? false ? last : last + 1
        own.heard = leaderReport.flatMap { $0.term == term.rawValue ? $0.sequence : nil }
        store(own, at: now)
        return own
    }

    /// Ignores a keepalive for another number: the node will see in the leader's report that its own is missing.
    mutating func recordKeepalive(from node: NodeName, number: UInt64, heard: UInt64, now: ClockStamp) {
        guard byNode[node]?.report.number == number else { return }
        byNode[node]?.at = now
        byNode[node]?.report.heard = heard
    }

    mutating func markStopping(_ node: NodeName) { byNode[node]?.report.isStopping = true }

    private mutating func store(_ report: NodeReport, at: ClockStamp) {
        byNode[report.node] = TimedReport(report: report, at: at, replacing: byNode[report.node])
    }

    // MARK: Leader reports

    /// - Returns: Whether the report contains anything new.
    mutating func recordFromLeader(_ report: ClusterReport, now: ClockStamp) -> Bool {
        if let last = leaderReport, last.term == report.term, last.sequence >= report.sequence { return false }
        var hasChanged: Bool = leaderReport?.orders != report.orders || leaderReport?.splitBrain != report.splitBrain
        leaderReport = report
        leaderReportAt = now
        for item in report.items where item.report.node != localNode {
            let at: ClockStamp = now.advanced(by: .milliseconds(-item.ageMilliseconds))
            if byNode[item.report.node].map({ !item.report.saysTheSame(as: $0.report) }) ?? true { hasChanged = true }
            store(item.report, at: at)
        }
        return hasChanged
    }

    mutating func recordLeaderKeepalive(term: UInt64, since sequence: UInt64, ageMilliseconds: UInt64, now: ClockStamp) {
        guard let last = leaderReport, last.term == term, last.sequence >= sequence else { return }
        leaderReportAt = now
        let at: ClockStamp = now.advanced(by: .milliseconds(-Int64(min(ageMilliseconds, 60_000))))
        for item in last.items where item.report.node != localNode { byNode[item.report.node]?.at = at }
    }

    mutating func recordBroadcast(_ report: ClusterReport, now: ClockStamp) {
        if leaderReport.map({ !report.saysTheSame(as: $0) }) ?? true { unchangedSince = report.sequence }
        leaderReport = report
        leaderReportAt = now
    }

    /// Whether the node recently confirmed the content of the last broadcast, so that a keepalive is enough.
    func isBroadcastAcknowledged(by node: NodeName, now: ClockStamp) -> Bool {
        guard let timed = byNode[node], let heard = timed.report.heard else { return false }
        return heard >= unchangedSince && now.since(timed.at) <= .seconds(1)
    }

    /// The reports that a broadcast contains, sorted by node.
    func broadcastItems(state: ClusterState, now: ClockStamp) -> [ClusterReport.Item] {
        byNode.values.sorted { $0.report.node < $1.report.node }
            .filter { state.nodes[$0.report.node] != nil && now.since($0.at) < .seconds(600) }
            .map { timed in
                var report: NodeReport = timed.report
                report.heard = nil
                return ClusterReport.Item(report: report, ageMilliseconds: now.since(timed.at).inMilliseconds)
            }
    }
}
