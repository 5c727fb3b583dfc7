import ClusterModel
import DataCore
import Testing

/// What a new primary takes over for the WAL archive (D46).
@Suite struct ArchiveSuccessionTests {
    private static let bytes: UInt64 = 16 << 20

    /// - Parameter forks: For timelines 1, 2 and so on, the segment in which each was left.
    private func progress(of node: String, forks: [UInt64], next: UInt64, major: Int = 15) -> ArchiveProgress {
        var server = ServerFacts(
            versionNumber: major * 10_000, systemIdentifier: UInt64(major), isInRecovery: false,
            timeline: TimelineID(UInt32(forks.count + 1)))
        server.history = forks.enumerated().map { TimelineSwitch(timeline: TimelineID(UInt32($0 + 1)), switchPoint: inside($1)) }
        server.flushLSN = inside(next)
        return ArchiveProgress(primary: node, server: server, segmentBytes: Self.bytes)
    }

    private func inside(_ segment: UInt64) -> LSN { LSN(segment * Self.bytes + 200) }

    private func backupText(label: String) -> String { "START WAL LOCATION: 0/0\nSTOP WAL LOCATION: 0/0\nLABEL: \(label)\n" }

    @Test func `D46: a successor archives from its predecessor's position, across timelines`() {
        var new = progress(of: "c", forks: [250, 257], next: 258)
        let inherited: Range<UInt64>? = new.succeed(progress(of: "b", forks: [250], next: 249))
        #expect(inherited == 249..<257)
        let files: [String] = (240..<260).map { new.name(segment: $0) } + ["0000000100000000000000FA", "00000002.history"]
        let names: [String] = new.take(missing: 249..<257, files: files)
        #expect(names.count == 8 && names.prefix(2) == ["0000000100000000000000F9", "0000000200000000000000FA"])
        #expect(names.last == "000000020000000100000000" && new.problem == nil)
        new.note(waiting: names + ["0000000900000000000000AA"])
        #expect(new.nextSegment == 249)
    }

    @Test func `D46: a restarted primary trusts its own marks, and a lagging successor inherits nothing beyond its fork`() {
        var new = progress(of: "a", forks: [1, 20], next: 20)
        let known: [ArchiveProgress] = [progress(of: "a", forks: [1], next: 5), progress(of: "b", forks: [1], next: 30)]
        let inherited: [Range<UInt64>?] = known.map { new.succeed($0) } + [new.succeed(nil)]
        #expect(inherited == [20..<20, 20..<20, nil])
    }

    @Test func `D46: a gap outlasts failovers, clones and older backups, and ends with a new base backup`() {
        var second = progress(of: "b", forks: [20], next: 20)
        _ = second.take(missing: 10..<20, files: (14..<20).map { second.name(segment: $0) })
        #expect(second.gap == 10..<14)
        #expect([9, 12, 15, 20].filter { second.covers(name: second.name(segment: $0)) } == [9, 15])
        var third = progress(of: "c", forks: [20, 30], next: 40)
        _ = third.succeed(second)
        third.note(backupFile: third.name(segment: 9) + ".00000028.backup", text: backupText(label: "nightly"))
        let recent: String = third.name(segment: 35) + ".00000028.backup"
        for label in ["pgbastion clone", "pgbastion_rehearsal"] { third.note(backupFile: recent, text: backupText(label: label)) }
        #expect(third.problem?.contains("gap from 00000001000000000000000A to 00000001000000000000000D") == true)
        third.note(backupFile: recent, text: backupText(label: "nightly"))
        #expect(third.problem == nil)
    }

    @Test func `D46: segments of a primary that left no record do not count as archived`() {
        var second = progress(of: "b", forks: [20], next: 25)
        _ = second.succeed(nil)
        var third = progress(of: "c", forks: [20, 30], next: 40)
        _ = third.succeed(second)
        #expect([19, 20, 35].filter { third.covers(name: third.name(segment: $0)) } == [20, 35])
    }

    @Test func `D46: only a backup on the new timeline makes up for a primary that did not archive`() {
        var first = progress(of: "a", forks: [], next: 10)
        first.wasInterrupted = true
        var second = progress(of: "b", forks: [20], next: 40)
        _ = second.succeed(first)
        second.note(backupFile: second.name(segment: 9) + ".00000028.backup", text: backupText(label: "nightly"))
        #expect(second.problem?.contains("did not archive") == true)
        second.note(backupFile: second.name(segment: 39) + ".00000028.backup", text: backupText(label: "nightly"))
        #expect(second.problem == nil)
    }

    @Test func `AG27: a major upgrade needs a new base backup`() {
        var new = progress(of: "a", forks: [30], next: 31, major: 18)
        let inherited: Range<UInt64>? = new.succeed(progress(of: "a", forks: [1], next: 25))
        #expect(inherited == nil && new.problem?.contains("major upgrade") == true)
        new.note(backupFile: new.name(segment: 31) + ".00000028.backup", text: backupText(label: "nightly"))
        #expect(new.problem == nil)
    }

    @Test func `D46: a restore must reach what is known to be archived, unless the cluster has gone back since`() {
        func isCutShort(timeline: UInt32, lastSegment: UInt64) -> Bool {
            RivalHistory.isCutShort(
                end: WALPosition(timeline: TimelineID(timeline), lsn: inside(lastSegment)), lastSegment: lastSegment,
                archivedEnd: WALPosition(timeline: TimelineID(2), lsn: LSN(10 * Self.bytes)), segmentBytes: Self.bytes)
        }
        #expect(isCutShort(timeline: 2, lastSegment: 8) && isCutShort(timeline: 3, lastSegment: 8))
        #expect(!isCutShort(timeline: 2, lastSegment: 9) && !isCutShort(timeline: 20, lastSegment: 8))
    }

    @Test func `D59: a restore looks for the history that an unknown timeline has left out`() {
        func probes(to timeline: UInt32, served: [UInt32: UInt64]) -> [String] {
            RivalHistory.probes(
                end: WALPosition(timeline: TimelineID(timeline), lsn: inside(12)),
                history: [(1, 1), (2, 10)].map { TimelineSwitch(timeline: TimelineID($0.0), switchPoint: inside($0.1)) },
                backupTimeline: TimelineID(2),
                served: served.map { WALPosition(timeline: TimelineID($0.key), lsn: inside($0.value)) }.sorted(), segmentBytes: Self.bytes
            ).map { "\($0.timeline):\($0.lsn.rawValue / Self.bytes)" }
        }
        #expect(probes(to: 3, served: [2: 1]) == ["2:13"])
        #expect(probes(to: 3, served: [2: 1, 3: 10]).isEmpty)
        #expect(probes(to: 4, served: [2: 1, 3: 50]) == ["3:50", "2:13"])
        // The cluster itself went back.
        #expect(probes(to: 20, served: [2: 1, 3: 50]).isEmpty)
    }
}
