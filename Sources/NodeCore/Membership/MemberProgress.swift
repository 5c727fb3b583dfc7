import ClusterModel
import FailoverCore

/// ST12, SE12: how far every member's Raft log and WAL are known to have advanced. Each node stores this about all nodes, so that
/// a machine or volume that was reverted to a snapshot is recognised by the others.
package struct MemberProgress: Sendable, Codable, Hashable {
    /// The last committed entry that each member has stored.
    package var logIndexes: [MemberID: UInt64] = [:]
    package var positions: [NodeName: KnownPosition] = [:]

    package init() {}

    var sortedPositions: [KnownPosition] { positions.sorted { $0.key < $1.key }.map(\.value) }
}

/// Collects `MemberProgress` from the reports that a node receives, and decides when it is written.
struct ProgressRecorder: Sendable {
    private(set) var progress: MemberProgress
    private var recordedAt: ClockStamp?

    /// Limit: at most one write in this time. A revert that loses less than this can go unnoticed.
    private static let interval: Duration = .milliseconds(900)

    init(stored: MemberProgress) { progress = stored }

    func isDue(at now: ClockStamp) -> Bool { recordedAt.map { now.since($0) >= Self.interval } ?? true }

    /// - Parameters:
    ///   - leaderReport: Of the Raft leader of the current term.
    ///   - commitIndex: Later entries may still be replaced, so they prove nothing.
    /// - Returns: Whether anything advanced.
    mutating func record(leaderReport: ClusterReport, commitIndex: UInt64, removed: [MemberID], now: ClockStamp) -> Bool {
        let before: MemberProgress = progress
        recordedAt = now
        for report in leaderReport.items.map(\.report) {
            if let stored = leaderReport.peers.first(where: { $0.name == report.node })?.matchIndex {
                progress.logIndexes[report.memberID] = max(progress.logIndexes[report.memberID] ?? 0, min(stored, commitIndex))
            }
            guard let new = KnownPosition(report: report) else { continue }
            if let old = progress.positions[report.node], old.dataID == new.dataID, old.position >= new.position { continue }
            progress.positions[report.node] = new
        }
        for member in removed { progress.logIndexes[member] = nil }
        return progress != before
    }
}
