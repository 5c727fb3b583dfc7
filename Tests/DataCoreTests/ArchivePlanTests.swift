import ClusterModel
import DataCore
import RaftCore
import Testing

@Suite struct ArchivePlanTests {
    private func hex(_ number: Int) -> String {
        let digits = String(number, radix: 16, uppercase: true)
        return String(repeating: "0", count: 8 - digits.count) + digits
    }

    private func segment(_ timeline: Int, _ number: Int) -> String { hex(timeline) + hex(number / 256) + hex(number % 256) }

    @Test func `the settings choose the route`() {
        #expect(ArchivePolicy(mode: "off", command: "cp", library: "module").route == .nowhere)
        #expect(ArchivePolicy(mode: "on", command: "cp", library: "module").route == .library)
        #expect(ArchivePolicy(mode: "on", command: "(disabled)", library: "").route == .nowhere)
        let (on, always) = (ArchivePolicy(mode: "on", command: "cp", library: ""), ArchivePolicy(mode: "always", command: "", library: ""))
        #expect(on.route == .command("cp") && on.isBacklogOrphaned(onStandby: true))
        #expect(!on.isBacklogOrphaned(onStandby: false) && !always.isBacklogOrphaned(onStandby: true))
    }

    @Test func `a refused file counts as archived if the archive has the same one, and a partial one unless it is missing`() {
        let results: [ArchiveLookupResult] = [.same, .other, .nothing, .unknown]
        #expect(results.filter { $0.countsAsArchived(refusedFile: segment(1, 1)) } == [.same])
        #expect(results.filter { $0.countsAsArchived(refusedFile: "00000002.history") } == [.same])
        #expect(results.filter { $0.countsAsArchived(refusedFile: segment(1, 1) + ".partial") } == [.same, .other, .unknown])
    }

    @Test func `only segments of earlier timelines are inherited`() {
        let inherited = [segment(19, 16), segment(19, 16) + ".partial"]
        let others = [segment(20, 16), segment(21, 16), "00000013.history", segment(19, 16) + ".00000028.backup", ""]
        #expect((inherited + others).filter { ArchiveBacklog.isInherited(name: $0, byTimeline: TimelineID(20)) } == inherited)
    }

    @Test func `the backlog has ready files and the unmarked last segment, but no orphan and nothing foreign`() {
        let (done, ready, last, orphan) = (segment(1, 1), segment(1, 2), segment(1, 3), segment(1, 0))
        let backlog = ArchiveBacklog(
            files: [last, ready, done, "00000002.history", "notes-of-24-characters.x"],
            statusFiles: [done + ".done"] + [ready, orphan, "00000002.history", "notes-of-24-characters.x"].map { $0 + ".ready" })
        #expect(backlog.waiting(lastCompleteSegment: last) == [ready, last, "00000002.history"])
        #expect([nil, done, ready, orphan].allSatisfy { backlog.waiting(lastCompleteSegment: $0) == [ready, "00000002.history"] })
        #expect(backlog.segmentsNotDone == [ready, last])
    }

    @Test(arguments: 1...5) func `a new primary archives exactly what its predecessor left out, with few lookups`(seed: Int) {
        var random = SeededGenerator(seed: UInt64(seed))
        for _ in 0..<40 {
            let parent = Int.random(in: 8...17, using: &random)
            let own = parent + Int.random(in: 1...3, using: &random)
            let fork = Int.random(in: 240...270, using: &random)
            let complete = (240..<fork).map { segment(parent, $0) }
            let histories = (parent..<own).map { hex($0) + ".history" }
            let others = [segment(parent - 1, 239), segment(parent, fork), segment(own, fork), hex(own) + ".history", "00000002.history"]
            let archived = Int.random(in: 0...complete.count, using: &random)
            let archive = Set(complete.prefix(archived) + histories.filter { _ in Bool.random(using: &random) })
            var inherited = InheritedWAL(
                files: (complete + histories + others).shuffled(using: &random), forkSegment: segment(parent, fork))
            var lookups = 0
            while let name = inherited.nextLookup, lookups < 100 {
                inherited.record(lookup: archive.contains(name) ? .same : .nothing)
                lookups += 1
            }
            #expect(inherited.missing == complete.filter { !archive.contains($0) })
            #expect(lookups <= 5)
        }
    }
}
