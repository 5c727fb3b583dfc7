/// Since when the primary has kept for a replica what its copies of slots need.
///
/// A copy is made of a slot that moves on, and until the replica's own feedback holds them the primary may remove rows of the catalog
/// that the copy still asks for. They are all there again once the copy has reached what the slot itself needed when the feedback
/// first held. PostgreSQL 14 and 15 do not notice such a gap themselves: a consumer would read rows that are wrong or missing.
package struct SlotCoverage: Sendable {
    private var source: String = ""
    private var floors: [String: UInt32] = [:]

    package init() {}

    /// - Parameter source: Names the primary and its timeline: what another one kept says nothing.
    package mutating func look(at source: String) {
        if source != self.source { floors = [:] }
        self.source = source
    }

    /// Whether `here` can be read on the replica after a promotion.
    ///
    /// - Parameter held: From which transaction on the primary keeps rows for this replica.
    mutating func isCovered(_ here: SlotRow, of there: SlotRow, held: UInt32?) -> Bool {
        guard let own = here.catalogXmin, let wanted = there.catalogXmin, let held else {
            floors[here.name] = nil
            return false
        }
        floors[here.name] = SlotCoverage.precedes(own, held) ? nil : floors[here.name] ?? wanted
        // As long as the consumer stands still, the slot itself keeps everything: also for a copy that is older than the feedback.
        if !SlotCoverage.precedes(own, wanted) { return true }
        return floors[here.name].map { !SlotCoverage.precedes(own, $0) } ?? false
    }

    /// As of the last `isCovered`. PostgreSQL never moves feedback back, so it does not hold a copy that came later and is older.
    func isHeldByFeedback(_ here: SlotRow) -> Bool { floors[here.name] != nil }

    /// What the primary keeps for a cascading replica. Its upstream's own slots may hold more, but only until they advance.
    package static func held(onPrimary: UInt32?, onUpstream: UInt32?) -> UInt32? {
        guard let onPrimary, let onUpstream else { return nil }
        return precedes(onPrimary, onUpstream) ? onUpstream : onPrimary
    }

    /// Transaction ids begin anew after 2^32.
    static func precedes(_ a: UInt32, _ b: UInt32) -> Bool { Int32(bitPattern: a &- b) < 0 }
}
