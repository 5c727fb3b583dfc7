import BackupArchive
import ClusterModel
import ConfigFiles
import FailoverCore
import Host
import NodeCore
import Operations
import RaftCore
import RaftIO
import Runbooks
import Testing

@testable import Backups
@testable import LocalNode
@testable import RunbookHost

/// Raft directories, state backups and runs that released programs wrote have the content that those programs reported.
@Suite struct ReleasedClusterTests {
    private static let nodes: [String] = ReleasedNode.members + [ReleasedNode.restored]
    private static let noDaemon: BastionError = BastionError(.unavailable, "no daemon runs in this test")

    @Test func `every release has its data, and there is none that no test opens`() throws {
        let root: String = ReleasedNode.root
        let table: String = try #require(Files.text(of: root + "/../../docs/upgrading.md"))
        let releases: Int = table.ranges(of: #/\n\| \d+\.\d+\.\d+ \|/#).count
        let founders: [String] = ReleasedNode.clusters.filter { !$0.contains("-") }
        #expect(founders.count == releases)
        #expect(
            Files.names(in: root).filter { $0 != "__pycache__" } == ["README.md", "backups", "clusters", "interrupted-runs", "record.py"])
        #expect(Set(Files.names(in: root + "/interrupted-runs")) == Set(founders.map { $0 + ".jsonl" } + ["patch-nodes.yaml"]))
        for cluster in ReleasedNode.clusters {
            #expect(Files.names(in: "\(root)/clusters/\(cluster)") == ["account.json", "nodes.tar.xz"])
            #expect(try ReleasedNode("node1", of: cluster).account["nodes"]?.fields?.keys.sorted() == Self.nodes)
        }
    }

    @Test(arguments: ReleasedNode.clusters, ReleasedNode.members)
    func `the snapshot and the log behind it replay to the recorded state`(cluster: String, name: String) throws {
        let node: ReleasedNode = try ReleasedNode(name, of: cluster)
        let stored: DurableState = try RaftLogStore.inspect(directory: node.raft).state
        #expect(stored.snapshot != nil && stored.entries.contains { $0.kind == .command })
        let point: StoppedDirectory.Point = try StoppedDirectory.open(node.raft).complete
        try expectRecorded(point, of: node)
        // The digest of a backup is that of the redacted state. The first release redacts nothing, and its `raft digest` crashes.
        let digest: JSONValue =
            try node.account["digest"]?["nodes"]?.elements?.first?["sha256"] ?? node.recorded("stopped", "state", "sha256")
        #expect(try StateCodec.digest(of: point.state) == digest.string)
        #expect(try StateCodec.decode(ClusterState.self, try StateCodec.encode(point.state)) == point.state)
    }

    @Test(arguments: ReleasedNode.clusters)
    func `a directory that was restored and never started has the recorded state`(cluster: String) throws {
        let node: ReleasedNode = try ReleasedNode(ReleasedNode.restored, of: cluster)
        let point: StoppedDirectory.Point = try StoppedDirectory.open(node.raft).complete
        try expectRecorded(point, of: node)
        #expect(try node.recorded("stopped", "cluster", "id").string == point.state.cluster?.id.description)
        let snapshot: Snapshot = try #require(try RaftLogStore.inspect(directory: node.raft).state.snapshot)
        #expect(try JSONParser.parse(snapshot.data).values(notIn: JSONParser.parse(StateCodec.encode(point.state))) == [])
        #expect(try RestoredMarker.unconsumed(in: node.raft)?.clusterID == point.state.cluster?.id)
    }

    @Test(arguments: [("f5197ee", 1), ("a2fb647", 3), ("d4b8510", 4), ("dc49c22", 5), ("dc49c22-since-f5197ee", 3)] as [(String, UInt32)])
    func `a cluster keeps its feature level and its enforcement of access rules`(cluster: String, level: UInt32) throws {
        let node: ReleasedNode = try ReleasedNode("node1", of: cluster)
        let state: ClusterState = try StoppedDirectory.open(node.raft).complete.state
        #expect(state.featureLevel == level)
        #expect(state.enforcesAccessRules == (level >= 4))
    }

    @Test(arguments: ReleasedNode.clusters, ["node1", "node3", ReleasedNode.restored])
    func `state backups pass verification and have the recorded manifest and state`(cluster: String, name: String) async throws {
        let node: ReleasedNode = try ReleasedNode(name, of: cluster)
        let recorded: [String: JSONValue] = try #require(try node.recorded("backups").fields)
        let commands: BackupCommands = BackupCommands(
            configurationPath: node.configurationPath, connect: { () throws(BastionError) in throw Self.noDaemon }, note: { _ in })
        let listed: [String] = try await commands.run("backup.list", input: [:]).names
        #expect(!listed.isEmpty && listed.sorted() == recorded.values.compactMap { $0["id"]?.string }.sorted())
        for (file, var shown) in recorded {
            let path: String = "\(node.state)/backups/\(file)"
            #expect(try await commands.run("backup.verify", input: ["archive": .string(path), "level": "full"]).exitStatus == 0)
            shown.set(.string(path), at: ["archive", "path"])
            // A sentence of the program, not of the archive.
            shown.removeMember("not_included")
            let result: OperationResult = try await commands.run("backup.show", input: ["archive": .string(path)])
            #expect(shown.values(notIn: result.data) == [])
            let state: ClusterState = try StateArchive.state(try ArchiveReader.member(ArchiveMember.state, of: try ArchiveFile(path: path)))
            #expect(try StateCodec.digest(of: state) == shown["state"]?["sha256"]?.string)
        }
    }

    /// The run on the restored node gave `restore.bootstrap` the parameters `force`, `voters` and `allow_older`.
    @Test(arguments: ReleasedNode.clusters, ["node1", ReleasedNode.restored])
    func `runs have the recorded steps and outcome, and can be exported`(cluster: String, name: String) async throws {
        let node: ReleasedNode = try ReleasedNode(name, of: cluster)
        let recorded: [String: JSONValue] = try #require(try node.recorded("runs").fields)
        let console: RunConsole = RunConsole(
            say: { _ in }, note: { _ in }, readLine: { _ in nil }, isInteractive: false, assumesYes: false, confirms: [],
            signals: SignalBox())
        let runner: RunbookRunner = RunbookRunner(
            configurationPath: node.configurationPath, environment: [:], console: console, library: [:],
            connect: { (_: String?) throws(BastionError) in throw Self.noDaemon })
        let runs: [RunSummary] = try await runner.history()
        #expect(!runs.isEmpty && runs.map(\.id).sorted() == recorded.keys.sorted())
        for run in runs {
            let status: JSONValue = try #require(recorded[run.id]?["run"])
            #expect(try status.values(notIn: JSONText.value(of: run)) == [])
            let exported: OperationResult = try await runner.export(run.id, to: "\(node.directory)/\(run.id).tar.gz")
            let files: [String: JSONValue] = try #require(exported.data["files"]?.fields)
            #expect(files.keys.sorted() == Files.names(in: "\(node.state)/runs/\(run.id)"))
        }
    }

    @Test(arguments: ReleasedNode.clusters)
    func `from feature level 4 on, the replicated state has the journal of the waiting run`(cluster: String) throws {
        let node: ReleasedNode = try ReleasedNode("node1", of: cluster)
        let state: ClusterState = try StoppedDirectory.open(node.raft).complete.state
        let waiting: String = try #require(RunFolder.runs(node.state + "/runs").last)
        let lines: [String] = state.journal(ofRun: waiting)
        #expect(lines.isEmpty == (state.featureLevel < 4))
        guard !lines.isEmpty else { return }
        let replicated: Journal = try JournalReplica.journal(from: lines, runID: waiting).journal
        let local: Journal = try RunFolder.journal(node.state + "/runs", waiting)
        #expect(replicated.status == .held && replicated.contains(local))
    }

    private func expectRecorded(_ point: StoppedDirectory.Point, of node: ReleasedNode) throws {
        let raft: JSONValue = try node.recorded("stopped", "raft")
        #expect(raft["index"] == .integer(point.index.rawValue) && raft["term"] == .integer(point.term.rawValue))
        #expect(raft["voters"]?.elements?.compactMap(\.string) == StoppedDirectory.members(of: point).voters)
        #expect(point.state.postgresParameters?.values["log_min_duration_statement"] == "2s")
    }
}
