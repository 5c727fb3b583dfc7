import ClusterModel
import Testing

@testable import PostgresControl

/// The model of pgBackRest's repositories. Tests/Recovery/test_repeated_recovery.py runs it with pgBackRest.
@Suite struct BackupStanzaTests {
    private static let promotion: String = "1\t0/100\tno recovery target specified\n"
    /// At 500, a recovery took timeline 2 back to 0/300. The cluster then skipped numbers.
    private static let recovery: String =
        promotion + "\n2\t0/300\tbefore 1970-01-01 00:03:20+00\n\n3\t0/380\tno recovery target specified\n"

    /// Each is labeled with its time. `codes` are the statuses of the repositories.
    private func stanza(
        _ backups: [(repository: Int, time: Int, timeline: Int, lsn: Int)], codes: [Int] = [0], of system: UInt64 = .max
    ) throws -> BackupStanza {
        let entries: [String] = backups.map {
            """
            {"label":"\($0.time)","type":"full","database":{"id":1,"repo-key":\($0.repository)},"lsn":{"stop":"0/\($0.lsn)"},
             "timestamp":{"start":\($0.time),"stop":\($0.time)},"archive":{"stop":"0000000\($0.timeline)0000000000000000"}}
            """
        }
        let repositories: [String] = zip(1..., codes).map { #"{"key":\#($0),"status":{"code":\#($1),"message":"status \#($1)\nmore"}}"# }
        let databases: [String] = codes.indices.map { #"{"id":1,"repo-key":\#($0 + 1),"system-id":\#(UInt64.max)}"# }
        let text: String = """
            [{"repo":[\(repositories.joined(separator: ","))],"db":[\(databases.joined(separator: ","))],
              "backup":[\(entries.joined(separator: ","))]}]
            """
        return try BackupStanza(info: try JSONParser.parse(Array(text.utf8)), systemIdentifier: system)
    }

    private func tree(_ timelines: [(number: UInt32, history: String, from: Int64, to: Int64, segment: Int)]) -> TimelineTree {
        var tree = TimelineTree()
        for entry in timelines {
            let timeline = TimelineID(entry.number)
            tree.add(historyFile: entry.history, of: timeline)
            tree.note(timeline: timeline, existedAt: entry.from)
            tree.note(segment: "00000000000000000000000\(entry.segment)-sum.lz4", of: timeline, archivedAt: entry.to)
        }
        return tree
    }

    private var recovered: TimelineTree { tree([(2, Self.promotion, 10, 450, 5), (20, Self.recovery, 500, 900, 7)]) }

    private func choice(time: Int64? = nil, timeline: String = "latest", _ stanza: BackupStanza, _ tree: TimelineTree) throws -> String {
        var plan = RestorePlan(method: try #require(CopyMethod.preset("pgbackrest")))
        plan.target = time.flatMap { RecoveryTarget("time=\(WallTime(seconds: $0))") } ?? .latest
        plan.timeline = timeline
        let choice = try BackupChoice(plan: plan, stanza: stanza, tree: tree)
        return "\(choice.label ?? "none") \(choice.timeline)"
    }

    @Test func `no repository hides the age, the emptiness or the error of another`() throws {
        let path = RecoveryPath(timeline: TimelineID(2), history: [])
        let both = try stanza([(2, 100, 2, 200), (1, 300, 2, 400)], codes: [0, 0]).facts(on: path)
        #expect(both == DataBackupFacts(newest: .init(label: "100 in repo2", finishedAt: 100)))
        #expect(try stanza([(1, 100, 2, 200)], codes: [0, 2]).facts(on: path).emptyRepositories == [2])
        for code in [1, 3, 99] {
            #expect(try stanza([(1, 100, 2, 200)], codes: [0, code]).facts(on: path).error == "repo2: status \(code)")
        }
        #expect(try stanza([], codes: [99]).facts(on: path) == DataBackupFacts(error: "status 99"))
        #expect(try stanza([], codes: [1]).facts(on: path).findsNothing)
        #expect(try stanza([(1, 100, 2, 200)], of: 7).facts(on: path).findsNothing)
    }

    @Test func `a backup on an abandoned branch neither counts nor is restored to the present`() throws {
        let stanza = try stanza([(1, 100, 2, 200), (1, 300, 2, 400)])
        #expect(stanza.facts(on: recovered.path(to: TimelineID(20))).newest?.label == "100")
        #expect(stanza.facts(on: RecoveryPath(timeline: TimelineID(1), history: [], isReplica: true)).newest?.label == "300")
        #expect(try choice(stanza, recovered) == "100 latest")
        #expect(try choice(timeline: "2", stanza, recovered) == "300 2")
    }

    @Test func `a recovery to a time follows the timeline that was live then`() throws {
        let stanza = try stanza([(1, 100, 2, 200), (1, 300, 2, 400)])
        let chosen: [String] = try [50, 250, 400, 600].map { (time: Int64) in try choice(time: time, stanza, recovered) }
        #expect(chosen == ["none 2", "100 2", "300 2", "100 latest"])
    }

    @Test func `a failover continues a timeline, also if the former primary archives late`() throws {
        let tree = tree([(2, Self.promotion, 10, 700, 3), (4, Self.promotion + "2\t0/500\tno recovery target specified", 500, 900, 7)])
        for time: Int64 in [400, 600] { #expect(try tree.timeline(liveAt: time) == TimelineID(4)) }
    }

    @Test func `a primary that died soon after its promotion may archive late too`() throws {
        let history: String = Self.promotion + "2\t0/500\tno recovery target specified"
        let tree = tree([(2, Self.promotion, 10, 390, 3), (3, history, 400, 800, 4), (4, history, 500, 900, 7)])
        #expect(try tree.timeline(liveAt: 600) == TimelineID(4))
    }

    @Test func `after a rolled back upgrade both archives count, and the installed version selects the cluster`() throws {
        let text: String = """
            [{"status":{"code":0},"db":[{"id":1,"system-id":7,"version":"15"},{"id":2,"system-id":8,"version":"17"},
              {"id":3,"system-id":7,"version":"15"},{"id":4,"system-id":9,"version":"17"}],
              "archive":[{"id":"15-1","database":{"id":1}},{"id":"17-2","database":{"id":2}},{"id":"15-3","database":{"id":3}}]}]
            """
        let stanza = try BackupStanza(info: try JSONParser.parse(Array(text.utf8)), systemIdentifier: nil, major: 15)
        #expect(stanza.repositories.map(\.archiveIDs) == [["15-1", "15-3"]])
    }

    @Test func `two live histories are refused, and both are named`() throws {
        let tree = tree([(2, Self.promotion, 10, 900, 9), (20, Self.recovery, 500, 550, 4)])
        #expect(try tree.timeline(liveAt: 400) == TimelineID(2))
        let detail: String = #expect(throws: BastionError.self) { try tree.timeline(liveAt: 520) }?.detail ?? ""
        #expect(detail.contains("timeline 2,") && detail.contains("timeline 20,"))
        let later = try stanza([(1, 100, 2, 200), (1, 800, 2, 900)])
        #expect(#expect(throws: BastionError.self) { try choice(later, tree) }?.code == .preconditionFailed)
    }

    @Test func `a restore is refused if only backups of another history or cluster exist`() throws {
        for stanza in [try stanza([(1, 300, 2, 400)]), try stanza([(1, 100, 2, 200)], of: 7)] {
            #expect(#expect(throws: BastionError.self) { try choice(stanza, recovered) }?.code == .notFound)
        }
    }

    @Test func `the WAL sizes of a recovery hold two segments`() {
        #expect(RecoverySettings.walSizes(segmentBytes: 32 << 20).isEmpty)
        #expect(RecoverySettings.walSizes(segmentBytes: 64 << 20) == "min_wal_size = 128MB\nmax_wal_size = 1024MB\n")
        #expect(RecoverySettings.walSizes(segmentBytes: 1 << 30) == "min_wal_size = 2048MB\nmax_wal_size = 8192MB\n")
    }
}
