import ClusterModel

/// AG26: what becomes of the logical slots of the primary when another node takes over.
package enum SlotForecast {
    /// One logical slot of the primary, and how it stands on the node.
    package struct Fate: Sendable, Hashable {
        package var slot: String
        /// nil: the node has not looked yet.
        package var state: SlotCopy.State?
        package var reason: String?
        package var isReadyForSwitchover: Bool
    }

    /// The first logical slot that the node does not have yet and will get.
    package static func awaited(of primary: ServerFacts, on candidate: NodeReport, under token: FencingToken?) -> Fate? {
        fates(of: primary, on: candidate, under: token).first { !$0.isReadyForSwitchover && $0.state != .impossible }
    }

    /// - Parameters:
    ///   - candidate: The report of the node that takes over.
    ///   - token: That of the primary.
    package static func fates(of primary: ServerFacts, on candidate: NodeReport, under token: FencingToken?) -> [Fate] {
        let copies = candidate.slotCopies(under: token)
        return primary.slots.carried.map { slot in
            let copy = copies?.first { $0.name == slot.name }
            return Fate(slot: slot.name, state: copy?.state, reason: copy?.reason, isReadyForSwitchover: copy?.isReadyForSwitchover == true)
        }
    }
}

extension NodeReport {
    /// How copies of logical slots stand while the primary with this token serves. What was ready under the one before has to be looked
    /// at again: nobody knows yet what this one keeps for it.
    package func slotCopies(under token: FencingToken?) -> [SlotCopy]? {
        guard let slotsUnder, slotsUnder != token else { return slotCopies }
        return slotCopies?.map { $0.isReadyForSwitchover ? SlotCopy($0.name, .settling, reason: "the primary has just changed") : $0 }
    }
}
