import ClusterModel

/// AG26: notices that a logical consumer may have skipped commits of this primary.
package struct ConsumerWatch: Sendable {
    /// Limit: the evidence disappears once WAL passes the consumer, so the warning has to outlast it.
    private static let warningDuration: Duration = .seconds(3600)

    private var furthest: (name: String, position: LSN, readAt: ClockStamp)?
    private var finding: (text: String, at: ClockStamp)?

    package init() {}

    /// A position is compared with the end of WAL in the next reading, because one reading is not atomic.
    package mutating func observe(primary server: ServerFacts, readAt: ClockStamp) {
        guard let end = server.flushLSN, !server.slots.carried.isEmpty else {
            furthest = nil
            return
        }
        if let furthest, furthest.readAt.raw < readAt.raw, furthest.position > end {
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

    /// One line for `status` and `doctor`.
    package func warning(now: ClockStamp) -> String? {
        guard let finding, now.since(finding.at) < ConsumerWatch.warningDuration else { return nil }
        return finding.text + "; resynchronize the subscribed data"
    }
}
