import ClusterModel
import Testing

@Suite struct PlannedTimeTests {
    @Test(arguments: [
        ("2026-02-17T03:00+01:00", 60 as Int64?), ("2026-02-17T02:00Z", 0), ("2026-02-17 03:00", nil), ("2026-02-17", nil),
        ("2026-02-16 22:30 -03:30", nil),
    ])
    func `a time says in which zone it was meant`(text: String, zone: Int64?) {
        #expect(WallTime.moment(text)?.zoneMinutes == zone)
    }

    @Test func `a planned change is shown in the zone in which it was said`() {
        let night: Int64 = 1_771_293_600_000  // 2026-02-17T02:00:00Z
        #expect(PlannedChange.text(night, zoneMinutes: 60) == "2026-02-17 03:00 +01:00")
        #expect(PlannedChange.text(night, zoneMinutes: -210) == "2026-02-16 22:30 -03:30")
        #expect(PlannedChange.text(night + 5_000, zoneMinutes: 0) == "2026-02-17 02:00:05Z")
    }
}
