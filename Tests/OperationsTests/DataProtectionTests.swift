import ClusterModel
import Operations
import OperationsKit
import Testing

/// What `status` and `doctor` say about the WAL archive and the data backups.
@Suite struct DataProtectionTests {
    private func view(_ change: (inout ArchiveFacts) -> Void, nodes: Range<Int> = 0..<3) throws -> ClusterView {
        var view = DiagnosisFixture.view
        for index in nodes {
            var facts = try #require(view.nodes[index].archive)
            change(&facts)
            view.nodes[index].archive = facts
        }
        return view
    }

    private func failedChecks(_ view: ClusterView) -> [String] {
        let subject = DiagnosisSubject(diagnosis: DiagnosisFixture.healthy(DiagnosisFixture.node2), view: view)
        return DiagnosisCheck.all.filter { $0.id == "postgres.archive" || $0.id.hasPrefix("backup.data_") }
            .filter { $0.result(on: subject).result == .fail }.map(\.id)
    }

    @Test(
        arguments: [
            (2, 2, "00000002.history", "fails: 00000002.history could not be archived"), (60, 60, nil, "has made no progress for 1m"),
            (900, 1, nil, "is 15m behind"), (899, 59, nil, nil),
        ] as [(Int64, Int64, String?, String?)])
    func `an archiver that fails, hangs or falls behind is a finding on every node, and blocks no runbook`(
        waiting: Int64, stalled: Int64, failed: String?, words: String?
    ) async throws {
        let view = try view(
            { ($0.waitingFiles, $0.waitingSeconds, $0.stalledSeconds, $0.failedFile) = (3, waiting, stalled, failed) }, nodes: 0..<1)
        let status = StatusOutput(view)
        #expect(status.findings == (words.map { ["node1: WAL archiving \($0); 3 files are waiting"] } ?? []))
        #expect(status.cluster.healthy && status.findings.allSatisfy { status.text.contains($0) })
        #expect(try await run("status", #"{"exit_code":true}"#, on: RecordedGateway(view)).exitStatus == (words == nil ? 0 : 2))
        #expect(failedChecks(view) == (words == nil ? [] : ["postgres.archive"]))
    }

    @Test func `no backup, an unreadable repository and another tool are told apart`() throws {
        let problem = "PROBLEM: the table data has no restorable backup: "
        let unreadable = DataBackupFacts(error: "[HostConnectError]")
        let cases: [(view: ClusterView, line: String, failed: [String])] = [
            (DiagnosisFixture.view, "last data backup 3h ago (20260217-010000F)", []),
            (try view({ $0.dataBackup = unreadable }, nodes: 0..<1), "last data backup 3h ago", ["backup.data_readable"]),
            (try view { $0.dataBackup = unreadable }, "last data backup unknown", ["backup.data_readable"]),
            (try view({ $0.dataBackup = DataBackupFacts() }, nodes: 1..<2), "last data backup 3h ago", ["backup.data_readable"]),
            (try view { $0.dataBackup?.emptyRepositories = [2] }, "repo2 has no backup of this cluster", ["backup.data_fresh"]),
            (try view { $0.dataBackup = nil }, "last data backup unknown", []),
            (
                try view { $0.dataBackup = DataBackupFacts() }, problem + "pgBackRest has none",
                ["backup.data_archived", "backup.data_fresh"]
            ),
            (try view { $0 = ArchiveFacts(isEnabled: false) }, problem + "WAL is not archived", ["backup.data_archived"]),
            (try view { $0.isEnabled = false }, problem + "WAL is not archived", ["backup.data_archived"]),
            (try view { $0 = ArchiveFacts(isEnabled: true) }, problem + "none is known", ["backup.data_archived"]),
        ]
        for (view, line, failed) in cases {
            let status = StatusOutput(view)
            #expect(status.text.contains("\n" + line) && status.findings.isEmpty, "\(status.text)")
            #expect(failedChecks(view) == failed, "\(line)")
        }
    }

    private func declaring(_ value: String, in view: ClusterView) -> ClusterView {
        var view = view
        view.postgresParameters = PostgresParametersView(values: ["cluster.data_backups": value], version: 1, updatedAt: "", updatedBy: "")
        return view
    }

    @Test func `a missing data backup names both remedies, and leaves the cluster healthy`() async throws {
        let view = try view { $0 = ArchiveFacts(isEnabled: false) }
        let status = StatusOutput(view)
        #expect(status.text.contains("`pgbastion backup setup`") && status.text.contains("pgconfig set cluster.data_backups=external"))
        #expect(status.cluster.healthy)
        #expect(try await run("status", #"{"exit_code":true}"#, on: RecordedGateway(view)).exitStatus == 0)
        #expect(DiagnosisCheck.all.first { $0.id == "backup.data_archived" }?.severity == .error)
    }

    @Test(arguments: [false, true]) func `only the declaration or an upstream cluster excuses a missing data backup`(archives: Bool) throws
    {
        let view = try view { $0 = ArchiveFacts(isEnabled: archives) }
        var standby = view
        standby.standby = StandbyView(upstream: StandbyUpstream(host: "old", port: 5432, slot: nil), source: view.node)
        for excused in [declaring("external", in: view), standby] {
            #expect(!StatusOutput(excused).text.contains("PROBLEM") && failedChecks(excused).isEmpty)
        }
        #expect(failedChecks(declaring("externl", in: view)) == ["backup.data_archived"])
    }

    @Test func `the declaration does not hide what pgBackRest reports`() throws {
        let empty = declaring("external", in: try view { $0.dataBackup = DataBackupFacts() })
        #expect(StatusOutput(empty).text.contains("\nno data backup: pgBackRest has none") && failedChecks(empty) == ["backup.data_fresh"])
        #expect(StatusOutput(declaring("external", in: DiagnosisFixture.view)).text.contains("\nlast data backup 3h ago"))
    }

    @Test func `nothing is claimed about nodes of an older version`() {
        let status = StatusOutput(ExampleCluster.healthy)
        #expect(status.dataProtection == nil && !status.text.contains("data backup"))
    }
}
