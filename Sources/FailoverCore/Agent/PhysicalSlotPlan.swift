import ClusterModel

/// AG20: where a replica's physical slots belong, so that their consumers find their WAL here after a promotion.
package enum PhysicalSlotPlan {
    /// A slot follows the slot of the same name on the primary. It also retains the WAL that a copy of a logical slot would need.
    ///
    /// - Parameters:
    ///   - members: The slots of the other data nodes, which `ensureSlots` creates.
    ///   - permanent: The configured physical slots; one that only the primary has is part of the result, and so is created.
    ///   - archive: D46: the members' slots also retain the WAL that the primary has not archived.
    /// - Returns: The slots to advance, with their new positions.
    package static func positions(
        members: [String], permanent: [String], replica: [SlotFacts], replayed: LSN, primary: [SlotFacts], archive: ArchiveProgress? = nil
    ) -> [String: LSN] {
        let limit: LSN = min(replayed, primary.carried.filter { $0.walStatus != "lost" }.compactMap(\.restartLSN).min() ?? replayed)
        // A primary that does not archive never advances, and only a base backup closes its gap.
        let unarchived: LSN? = archive?.wasInterrupted == true ? nil : archive?.firstUnarchived
        var positions: [String: LSN] = [:]
        for name in members + permanent {
            let original: SlotFacts? = primary.first { $0.name == name && $0.isPhysical }
            let consumed: LSN? = original?.walStatus == "lost" ? nil : original?.restartLSN
            let isPermanent: Bool = !members.contains(name)
            let target: LSN = min(limit, consumed ?? limit, isPermanent ? limit : unarchived ?? limit)
            guard let own = replica.first(where: { $0.name == name }) else {
                if isPermanent, original != nil { positions[name] = target }
                continue
            }
            guard own.isPhysical, !own.isActive else { continue }
            if own.restartLSN.map({ $0 < target }) ?? isPermanent { positions[name] = target }
        }
        return positions
    }
}
