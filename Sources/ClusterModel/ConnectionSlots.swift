/// The free connection slots of a server.
package struct FreeSlots: Sendable, Hashable {
    /// Those that any role can take. Negative while reserved ones are in use.
    package var ordinary: Int
    package var total: Int

    package init(ordinary: Int, total: Int) {
        self.ordinary = ordinary
        self.total = total
    }
}

/// How many sessions one proxy may open on a server before it asks again (PX17).
package struct SlotGrant: Sendable, Hashable, Codable {
    /// A grant that is older counts neither at the proxy nor at the server's node.
    package static let lifetime: Duration = .seconds(2)

    package var count: Int
    /// pgbastion's reserve is in use, so the slot of a session that ends is not for the next client.
    package var isOverdrawn: Bool
    /// A role that may use PostgreSQL's reserved slots would find one, and leave some for the daemon.
    package var admitsPrivileged: Bool

    package init(count: Int, isOverdrawn: Bool, admitsPrivileged: Bool) {
        self.count = count
        self.isOverdrawn = isOverdrawn
        self.admitsPrivileged = admitsPrivileged
    }
}

/// Shares out the free slots of one server among the proxies of all nodes, and keeps a reserve for rewinds and clones (PX17).
package struct ConnectionSlotLedger: Sendable {
    private var promised: [MemberID?: (count: Int, at: Duration)] = [:]

    package init() {}

    /// - Parameters:
    ///   - proxy: nil for that of the server's own node.
    ///   - connecting: Its logins that the server does not count yet.
    ///   - now: On a monotonic clock.
    package mutating func grant(to proxy: MemberID?, connecting: Int, free: FreeSlots, reserve: Int, now: Duration) -> SlotGrant {
        promised = promised.filter { $0.key != proxy && now - $0.value.at < SlotGrant.lifetime }
        let available: Int = free.ordinary - reserve - connecting - promised.values.reduce(0) { $0 + $1.count }
        // A quarter at a time, so that one proxy does not take what the others are about to ask for.
        let count: Int = max(0, (available + 3) / 4)
        promised[proxy] = (count + connecting, now)
        return SlotGrant(count: count, isOverdrawn: free.ordinary < reserve, admitsPrivileged: free.total - connecting > reserve)
    }
}
