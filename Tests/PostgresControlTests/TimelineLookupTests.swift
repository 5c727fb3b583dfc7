import ClusterModel
import Host
import PostgresTestKit
import Testing

@testable import PostgresControl

@Suite struct TimelineLookupTests {
    /// - Parameter ancestors: By the timeline of each history file; a reservation has none.
    private func blockedTimeline(after reached: UInt32, ancestors: [UInt32: [UInt32]]) throws -> UInt32? {
        let directory = TestDirectory("pgb-timelines")
        defer { directory.remove() }
        for (timeline, parents) in ancestors {
            let text = TimelineHistoryFile.text(of: parents.map { TimelineSwitch(timeline: TimelineID($0), switchPoint: LSN(900)) })
            try DurableFiles.write(text, to: directory.file(TimelineHistoryFile.name(TimelineID(timeline))), lasting: false)
        }
        return try TimelineLookup(directory: directory.path, segmentBytes: 16 << 20).blockedTimeline(after: TimelineID(reached))?.rawValue
    }

    @Test func `AG18 an abandoned branch blocks the newest timeline`() throws {
        #expect(try blockedTimeline(after: 2, ancestors: [2: [1], 3: [1, 2], 4: [1, 2]]) == 4)
        #expect(try blockedTimeline(after: 2, ancestors: [3: [1, 2], 4: [1, 2], 5: [1, 2, 4], 6: []]) == 5)
    }

    @Test func `AG18 ancestors, reservations and branches that the replica has passed block nothing`() throws {
        #expect(try blockedTimeline(after: 2, ancestors: [3: [1, 2]]) == nil)
        #expect(try blockedTimeline(after: 2, ancestors: [3: [1, 2], 4: [1, 2, 3]]) == nil)
        #expect(try blockedTimeline(after: 2, ancestors: [3: [], 4: [1, 2]]) == nil)
        #expect(try blockedTimeline(after: 2, ancestors: [3: [1], 4: [1, 2]]) == nil)
        #expect(try blockedTimeline(after: 4, ancestors: [3: [1, 2], 4: [1, 2]]) == nil)
    }
}
