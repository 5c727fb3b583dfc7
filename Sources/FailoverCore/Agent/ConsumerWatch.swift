import ClusterModel

/// AG26: notices that a logical consumer may have skipped commits of this primary, or has read changes that it lacks.
package struct ConsumerWatch: Sendable {
    /// Limit: the evidence disappears once WAL passes the consumer, so the warning has to outlast it.
    private static let warningDuration: Duration = .seconds(3600)

    private var furthest: (name: String, position: LSN, readAt: ClockStamp)?
    private var finding: (text: String, at: ClockStamp)?
    /// How often each permanent logical slot that is missing was to be created.
    private var attempts: [String: Int] = [:]
    /// Where this primary's timeline began in a failover, and the slots that nobody has been seen to read since.
    private var promotion: (fork: LSN, unread: Set<String>) = (.zero, [])
    /// The slots to drop, and when that was tried.
    private var refused: [String: [ClockStamp]] = [:]

    package init() {}

    package mutating func notePromotion(of server: ServerFacts) {
        guard let fork = server.history.last?.switchPoint else { return }
        promotion = (fork, Set(server.slots.carried.map(\.name)))
    }

    /// Until a slot is read on this timeline, a position beyond the fork can only come from the former primary.
    private mutating func judgeFirstRequests(slots: [SlotFacts], now: ClockStamp) {
        promotion.unread.formIntersection(slots.map(\.name))
        refused = refused.filter { entry in slots.contains { $0.name == entry.key } }
        for slot in slots where promotion.unread.contains(slot.name) {
            guard slot.requestedLSN != nil || slot.confirmedLSN ?? .zero > promotion.fork else { continue }
            promotion.unread.remove(slot.name)
            guard let requested = slot.requestedLSN, requested > promotion.fork else { continue }
            refused[slot.name] = []
            finding = (
                "slot \"\(slot.name)\" is dropped: its consumer had read to \(requested), beyond the failover at \(promotion.fork)", now
            )
        }
    }

    /// Limit: three attempts, because a consumer may create its slot again at once.
    package mutating func takeRefusedSlot(now: ClockStamp) -> String? {
        let due: [String: [ClockStamp]] = refused.filter { entry in
            entry.value.count < 3 && entry.value.allSatisfy { now.since($0) >= .seconds(3) }
        }
        guard let name = due.keys.min() else { return nil }
        refused[name]?.append(now)
        return name
    }

    /// A position is compared with the end of WAL in the next reading, because one reading is not atomic.
    package mutating func observe(primary server: ServerFacts, readAt: ClockStamp) {
        judgeFirstRequests(slots: server.slots, now: readAt)
        guard let end = server.flushLSN, !server.slots.carried.isEmpty else {
            furthest = nil
            return
        }
        if let furthest, furthest.readAt.raw < readAt.raw, furthest.position > end, refused.isEmpty {
            finding = ("consumer \"\(furthest.name)\" was at \(furthest.position), ahead of this server, and skips commits", readAt)
        }
        furthest = nil
        for client in server.replicas where !client.applicationName.hasPrefix("pgb_") {
            guard let position = client.flushLSN, position > furthest?.position ?? end else { continue }
            furthest = (client.applicationName, position, readAt)
        }
    }

    package mutating func recordIncomplete(gap: WALGap, now: ClockStamp) {
        finding = ("the failover advanced WAL to \(gap.reached) instead of \(gap.target), so logical consumers may skip commits", now)
    }

    mutating func noteAttempt(toCreate names: [String]) { for name in names { attempts[name, default: 0] += 1 } }
    mutating func forgetMissing(where isSettled: (String) -> Bool) { attempts = attempts.filter { !isSettled($0.key) } }

    /// One line for `status` and `doctor`.
    package func warning(now: ClockStamp) -> String? {
        if let name = attempts.filter({ $0.value > 1 }).keys.min() {
            return "permanent slot \"\(name)\" is lost or cannot be created; see the log, resynchronize its consumer and create it by hand"
        }
        guard let finding, now.since(finding.at) < ConsumerWatch.warningDuration else { return nil }
        return finding.text + "; resynchronize the subscribed data"
    }
}
