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
}
