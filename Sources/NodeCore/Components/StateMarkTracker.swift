import ClusterModel
import FailoverCore
import RaftCore

/// CS6: the state digests that this node computed at marks in the log, and the archives that wait for a mark.
struct StateMarkTracker: Sendable {
    /// Limit: entries between periodic marks; fewer while the log is young and the state small.
    private static let interval: UInt64 = 1024
    private static let youngInterval: UInt64 = 64
    /// Limit: marks that are kept, and archives that are awaited at the same time.
    private static let capacity: Int = 16

    /// The mark with the highest index.
    private(set) var latest: StateMark?
    /// In order of arrival.
    private var recent: [StateMark] = []
    private var awaitedArchives: [String] = []
    private var hasMismatch: Bool = false

    var isAwaitingArchive: Bool { !awaitedArchives.isEmpty }

    static func isPeriodicMark(_ index: LogIndex) -> Bool {
        let number: UInt64 = index.rawValue
        return number % interval == 0 || (number < interval && number % youngInterval == 0)
    }

    func mark(at index: UInt64) -> StateMark? { recent.last { $0.index == index } }

    mutating func record(_ mark: StateMark) {
        if latest.map({ mark.index >= $0.index }) ?? true { latest = mark }
        recent.append(mark)
        if recent.count > Self.capacity { recent.removeFirst() }
    }

    /// - Returns: Whether the result differs from that of the previous comparison.
    mutating func recordComparison(isMismatch: Bool) -> Bool {
        guard isMismatch != hasMismatch else { return false }
        hasMismatch = isMismatch
        return true
    }

    mutating func awaitArchive(id: String) {
        awaitedArchives.append(id)
        if awaitedArchives.count > Self.capacity { awaitedArchives.removeFirst() }
    }

    /// - Returns: Whether the archive was awaited.
    mutating func removeAwaitedArchive(id: String) -> Bool {
        guard let position = awaitedArchives.firstIndex(of: id) else { return false }
        awaitedArchives.remove(at: position)
        return true
    }

    /// `agree disagree unknown`: digests of one index, of members of one release.
    func agreement(reports: [NodeName: TimedReport], identity: NodeIdentity, state: ClusterState) -> String {
        let others = reports.values.filter { $0.report.node != identity.name && $0.report.version == identity.version }
        guard let own = latest else { return "unknown" }
        let marks = others.compactMap(\.report.stateMark).filter { $0.index == own.index }
        if marks.contains(where: { $0.sha256 != own.sha256 }) { return "disagree" }
        return marks.count == state.memberNodes.count - 1 ? "agree" : "unknown"
    }

    /// On the leader.
    ///
    /// - Returns: The record of a mismatch that has just appeared.
    mutating func compare(
        reports: [NodeName: TimedReport], identity: NodeIdentity, state: ClusterState, wallTime: Int64, effects: inout [NodeEffect]
    ) -> DecisionRecord? {
        let disagrees = agreement(reports: reports, identity: identity, state: state) == "disagree"
        guard recordComparison(isMismatch: disagrees) else { return nil }
        effects.append(.measured(.digestMismatch(disagrees)))
        guard disagrees, let own = latest else { return nil }
        let names = reports.values.filter { $0.report.stateMark?.index == own.index && $0.report.stateMark?.sha256 != own.sha256 }
            .map(\.report.node.rawValue).sorted().joined(separator: ", ")
        effects.log(
            .error, "state_digest_mismatch", "the replicated state of \(names) differs from the Raft leader's at index \(own.index)",
            ["rule": "CS6", "index": "\(own.index)"])
        return DecisionRecord(
            at: wallTime, kind: "state.digest_mismatch", rules: ["CS6"],
            text: "the state of \(names) differs from the Raft leader's at index \(own.index)")
    }
}
