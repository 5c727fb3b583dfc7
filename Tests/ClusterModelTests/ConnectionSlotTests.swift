import Testing

@testable import ClusterModel

@Suite struct ConnectionSlotTests {
    @Test func `PX17 proxies that use all their grants fill the server up to the reserve, and no further`() {
        for limit in 0...120 {
            var (ledger, used, now) = (ConnectionSlotLedger(), 0, Duration.zero)
            for _ in 0..<60 {
                // All ask before any of them connects.
                let free = FreeSlots(ordinary: limit - used, total: limit - used + 3)
                for proxy in 1...5 as ClosedRange<UInt64> {
                    used += ledger.grant(to: MemberID(rawValue: .init(proxy)), connecting: 0, free: free, reserve: 2, now: now).count
                }
                now += .milliseconds(100)
            }
            #expect(used == max(0, limit - 2))
        }
    }

    @Test func `PX17 a privileged role is admitted to a full server, but not to its last slots`() {
        var ledger = ConnectionSlotLedger()
        let full = ledger.grant(to: nil, connecting: 0, free: FreeSlots(ordinary: 2, total: 5), reserve: 2, now: .zero)
        #expect(full == SlotGrant(count: 0, isOverdrawn: false, admitsPrivileged: true))
        let last = ledger.grant(to: nil, connecting: 1, free: FreeSlots(ordinary: 0, total: 3), reserve: 2, now: .zero)
        #expect(last == SlotGrant(count: 0, isOverdrawn: true, admitsPrivileged: false))
    }
}
