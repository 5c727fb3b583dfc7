import ClusterModel
import FailoverCore
import RaftCore

/// The membership changes that this leader has accepted. Additions and removals each proceed one at a time, in order of arrival.
struct MembershipChangeQueue: Sendable {
    /// Limit: counted from the request's arrival.
    private static let timeout: Duration = .seconds(30)

    private var adds: [PendingAdd] = []
    private var removals: [PendingRemoval] = []

    var currentAdd: PendingAdd? { adds.first }
    var currentRemoval: PendingRemoval? { removals.first }
    var hasPendingAdds: Bool { !adds.isEmpty }
    var isEmpty: Bool { adds.isEmpty && removals.isEmpty }

    mutating func enqueue(_ add: PendingAdd) { adds.append(add) }
    mutating func enqueue(_ removal: PendingRemoval) { removals.append(removal) }

    mutating func updateCurrent(_ add: PendingAdd) { adds[0] = add }
    mutating func updateCurrent(_ removal: PendingRemoval) { removals[0] = removal }

    mutating func dequeueAdd() { adds.removeFirst() }
    mutating func dequeueRemoval() { removals.removeFirst() }

    mutating func dequeueExpiredAdd(now: ClockStamp) -> PendingAdd? {
        guard let add = adds.first, now.since(add.since) > Self.timeout else { return nil }
        return adds.removeFirst()
    }

    mutating func dequeueExpiredRemoval(now: ClockStamp) -> PendingRemoval? {
        guard let removal = removals.first, now.since(removal.since) > Self.timeout else { return nil }
        return removals.removeFirst()
    }

    /// - Returns: The IDs of the unanswered requests, additions first.
    mutating func removeAll() -> [UInt64] {
        let requests: [UInt64] = adds.map(\.id) + removals.map(\.id)
        adds = []
        removals = []
        return requests
    }
}

struct PendingAdd: Sendable {
    var id: UInt64
    var record: NodeRecord
    var trace: RequestID
    var actor: String
    var isUpdate: Bool
    /// The wiped predecessor of the same name, to be removed first (P16).
    var replaces: NodeRecord?
    var proposed: LogIndex?
    var memberIndex: LogIndex?
    var since: ClockStamp
}

struct PendingRemoval: Sendable {
    var id: UInt64
    var record: NodeRecord
    var trace: RequestID
    var actor: String
    var proposed: LogIndex?
    var since: ClockStamp
}
