import ClusterModel
import Testing

@testable import NodeCore

struct LeadershipTrackerTests {
    @Test func `PX19 the proxy hears of a lost leader after an election's time, and not at a start`() {
        var tracker: LeadershipTracker = LeadershipTracker()
        let start: ClockStamp = ClockStamp(raw: 0)
        func lacksLeader(afterSeconds seconds: Int) -> Bool? {
            tracker.annotate(table: RoutingTable(), now: start.advanced(by: .seconds(seconds))).lacksLeader
        }
        #expect(lacksLeader(afterSeconds: 9) == nil)
        tracker.recordContact(now: start)
        #expect(lacksLeader(afterSeconds: 1) == nil && lacksLeader(afterSeconds: 2) == true)
        tracker.beginLeading(now: start)
        #expect(lacksLeader(afterSeconds: 2) == nil)
    }
}
