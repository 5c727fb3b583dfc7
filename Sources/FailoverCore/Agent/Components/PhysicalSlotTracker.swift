import ClusterModel

/// AG20: which physical slots this node keeps for other members, and when it last ensured and advanced them.
struct PhysicalSlotTracker: Sendable {
    private static let interval: Duration = .seconds(10)

    private var kept: [String] = []
    /// Slots of removed members, until a listing shows that they are gone.
    private var obsolete: Set<String> = []
    private var ensuredAt: ClockStamp?
    private var advancedAt: ClockStamp?

    /// nil while nothing has changed and no check is due.
    ///
    /// - Parameter ofMembers: The names that other members would use, whether they are to be kept or not.
    mutating func ensure(keep: [String], ofMembers: [String], present: [SlotFacts], now: ClockStamp) -> PostgresAction? {
        guard keep != kept || ensuredAt.map({ now.since($0) >= Self.interval }) ?? true else { return nil }
        obsolete = obsolete.union(kept + ofMembers).subtracting(keep).intersection(present.map(\.name) + kept)
        (kept, ensuredAt) = (keep, now)
        // A member leaves its slot by itself; a clone that runs on it is not interrupted.
        let inUse = present.filter { $0.isActive && ofMembers.contains($0.name) }.map(\.name)
        return .ensureSlots(keep: keep, drop: obsolete.subtracting(inUse).sorted())
    }

    mutating func dataReplaced() { ensuredAt = nil }

    func mayAdvance(now: ClockStamp) -> Bool { advancedAt.map { now.since($0) >= Self.interval } ?? true }
    mutating func noteAdvanced(now: ClockStamp) { advancedAt = now }
}
