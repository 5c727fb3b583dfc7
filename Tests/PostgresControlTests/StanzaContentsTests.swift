import ClusterModel
import Synchronization
import Testing

@testable import PostgresControl

/// The recoverable periods, from pgBackRest's answers. Tests/Recovery/test_backup_list.py gets them with pgBackRest itself.
@Suite struct StanzaContentsTests {
    /// From pgBackRest 2.45, with segments of 1 MB and a wrong passphrase for repo2, whose message is abridged.
    private static let recorded: String = """
        [{"archive":[{"database":{"id":1,"repo-key":1},"id":"15-1","max":"00000001000000000000000C","min":"000000010000000000000006"}],\
        "backup":[{"archive":{"start":"000000010000000000000007","stop":"000000010000000000000007"},\
        "backrest":{"format":5,"version":"2.45"},"database":{"id":1,"repo-key":1},"error":false,\
        "info":{"delta":22992545,"repository":{"delta":4524608,"size":4524608},"size":22992545},"label":"20270109-161734F",\
        "lsn":{"start":"0/700028","stop":"0/700100"},"prior":null,"reference":null,"timestamp":{"start":1799511454,"stop":1799511456},\
        "type":"full"}],"cipher":"mixed","db":[{"id":1,"repo-key":1,"system-id":7728842834399256844,"version":"15"}],"name":"main",\
        "repo":[{"cipher":"none","key":1,"status":{"code":0,"message":"ok"}},{"cipher":"aes-256-cbc","key":2,\
        "status":{"code":99,"message":"[FormatError] unable to load info file\\nFormatError: \u{1}"}}],\
        "status":{"code":4,"lock":{"backup":{"held":false}},"message":"different across repos"}}]
        """

    private final class Calls: Sendable { let paths: Mutex<[String]> = Mutex([]) }

    /// - Parameters:
    ///   - segments: Each is `TIMELINE/NUMBER`, with its time. Those of `15-1`, unless the name begins with another archive.
    ///   - histories: By timeline.
    private func reader(info: String, segments: [String: Int], histories: [UInt32: (text: String, time: Int)] = [:], calls: Calls = Calls())
        -> StanzaReader
    {
        var files: [String: [String]] = [:]
        for (name, time) in segments {
            let parts: [String] = name.split(separator: "/").map(String.init)
            let (archive, directory) = (parts.count == 3 ? parts[0] : "15-1", "0000000\(parts[parts.count - 2])00000000")
            if files["\(archive)/\(directory)"] == nil { files[archive, default: []].append(#""\#(directory)":{"type":"path"}"#) }
            files["\(archive)/\(directory)", default: []].append(
                #""\#(directory)0000000\#(parts[parts.count - 1])-sum.lz4":{"time":\#(time)}"#)
        }
        for (timeline, file) in histories { files["15-1", default: []].append(#""0000000\#(timeline).history":{"time":\#(file.time)}"#) }
        return StanzaReader(options: []) { [files] (arguments: [String]) async throws(BastionError) -> [String] in
            let path = String((arguments.last ?? "").trimmingPrefix("archive/main/"))
            calls.paths.withLock { $0.append(path) }
            if let file = histories.first(where: { path.hasSuffix("\($0.key).history") }) { return [file.value.text] }
            return [path == "info" ? info : "{" + (files[path] ?? []).joined(separator: ",") + "}"]
        }
    }

    /// Each backup is labeled with its time. Database 1 is PostgreSQL 15, and database 2 is 17.
    private func info(_ backups: [(database: Int, time: Int, timeline: Int, segment: Int)]) -> String {
        let entries: [String] = backups.map {
            let name: String = "0000000\($0.timeline)000000000000000\($0.segment)"
            return """
                {"label":"\($0.time)","type":"full","database":{"id":\($0.database)},"lsn":{"stop":"0/\($0.segment)000100"},\
                "timestamp":{"start":\($0.time),"stop":\($0.time)},"archive":{"start":"\(name)","stop":"\(name)"}}
                """
        }
        let upgraded: String = backups.contains { $0.database == 2 } ? #",{"id":2,"system-id":8,"version":"17"}"# : ""
        return """
            [{"name":"main","status":{"code":0},"db":[{"id":1,"system-id":7,"version":"15"}\(upgraded)],\
            "archive":[{"id":"15-1","database":{"id":1}},{"id":"17-2","database":{"id":2}}],"backup":[\(entries.joined(separator: ","))]}]
            """
    }

    private func periods(_ contents: StanzaContents) -> [String] {
        contents.inventory.periods.map { (period: RecoverablePeriod) -> String in
            let times: [String] = [period.from, period.until].map { "\(WallTime(parsing: $0)?.seconds ?? -1)" }
            return "\(times.joined(separator: "-")) on \(period.timeline)" + (period.reachesPresent ? " present" : "")
        }
    }

    private func reaching(_ contents: StanzaContents) -> [String] { contents.inventory.backups.filter(\.reachesPresent).map(\.label) }

    @Test func `a dropped segment ends the period, and a repository in error hides no other`() async throws {
        var reader: StanzaReader = reader(
            info: Self.recorded, segments: ["1/6": 1_799_511_455, "1/7": 1_799_511_456, "1/8": 1_799_511_460, "1/A": 1_799_511_470])
        let contents: StanzaContents = try await StanzaContents(reading: &reader)
        #expect(periods(contents) == ["1799511457-1799511460 on 1"])
        #expect(contents.inventory.backups.map(\.obstacle) == ["segment 000000010000000000000009 is missing"])
        #expect(contents.inventory.repositories.map(\.error) == [nil, "[FormatError] unable to load info file"])
    }

    @Test(
        arguments: [([1], 4, nil), ([1], 5, "000000010000000000000004"), ([1, 6], 7, nil), ([1, 6], 8, "000000010000000000000007")]
            as [([Int], UInt64, String?)])
    func `only a segment that was archived since the newest backup is lost`(backups: [Int], end: UInt64, lost: String?) async throws {
        var reader: StanzaReader = reader(
            info: info(backups.map { (1, $0 * 100, 1, $0) }), segments: ["1/1": 100, "1/2": 200, "1/3": 300, "1/6": 600])
        let primary = RecoveryMap.Primary(
            path: RecoveryPath(timeline: TimelineID(1), history: []), segmentBytes: 16 << 20, archivedEnd: end)
        let contents: StanzaContents = try await StanzaContents(reading: &reader, systemIdentifier: 7, primary: primary)
        #expect(contents.current?.lostSegments[1] == lost && reaching(contents).isEmpty == (lost != nil))
    }

    @Test func `a failover continues a period, and a recovery to a target begins another`() async throws {
        let failover: String = "1\t0/2000100\tno recovery target specified\n"
        var reader: StanzaReader = reader(
            info: info([(1, 100, 1, 1), (1, 400, 2, 4)]),
            segments: ["1/1": 100, "1/2": 990, "2/2": 200, "2/3": 300, "2/4": 400, "2/5": 450, "5/3": 600, "5/4": 700],
            histories: [2: (failover, 150), 5: (failover + "2\t0/3000100\tbefore 1970-01-01 00:04:10+00\n", 500)])
        let contents: StanzaContents = try await StanzaContents(reading: &reader)
        #expect(periods(contents) == ["500-700 on 5 present", "101-450 on 2"] && reaching(contents) == ["100"])
    }

    @Test func `the backups from before a major upgrade keep their period, and do not lead to the present`() async throws {
        var reader: StanzaReader = reader(
            info: info([(1, 100, 1, 1), (2, 300, 1, 4)]), segments: ["1/1": 100, "1/2": 200, "17-2/1/4": 300, "17-2/1/5": 400])
        let contents: StanzaContents = try await StanzaContents(reading: &reader)
        #expect(periods(contents) == ["301-400 on 1 present", "101-200 on 1"] && reaching(contents) == ["300"])
        #expect(contents.inventory.periods.map(\.postgresVersion) == ["17", "15"])
    }

    @Test func `of the older directories, only one with a lost segment is listed again`() async throws {
        let calls = Calls()
        var reader: StanzaReader = reader(info: info([(1, 100, 1, 1)]), segments: ["1/1": 100, "2/2": 200, "3/3": 300], calls: calls)
        _ = try await StanzaContents(reading: &reader)
        reader.memory.forget(changedAfter: 1_000, segments: ["000000020000000000000003"])
        calls.paths.withLock { $0 = [] }
        _ = try await StanzaContents(reading: &reader)
        let paths: [String] = calls.paths.withLock { $0 }
        #expect(paths == ["info", "15-1", "15-1/0000000200000000", "15-1/0000000300000000"])
    }
}
