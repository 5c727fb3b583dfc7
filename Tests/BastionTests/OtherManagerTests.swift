import ClusterModel
import ConfigFiles
import Glibc
import Host
import Testing

@testable import LocalNode
@testable import PatroniMigration

@Suite struct OtherManagerTests {
    private let folder: PatroniFolder

    init() throws { folder = try PatroniFolder() }

    /// This process stands for the manager's: it has the same user and sees the same files.
    private func process(_ words: String...) -> ManagerProcess? { ManagerProcess(pid: getpid(), commandLine: words) }

    @Test func `managers are told from their clients and from other programs`() {
        #expect(process("/opt/venv/bin/python3.11", "/opt/venv/bin/patroni", "/etc/p.yml")?.configurationPath == "/etc/p.yml")
        #expect(process("python3", "-m", "patroni")?.kind == .patroni && process("/usr/bin/repmgrd", "-d")?.kind == .repmgrd)
        #expect(process("/usr/bin/pg_autoctl", "run")?.kind == .autoFailover && process("pg_autoctl: node active")?.kind == .autoFailover)
        #expect(process("python3", "/usr/bin/patronictl", "list") == nil && process("vi", "patroni") == nil)
        #expect(process("pg_autoctl", "show", "state") == nil && process() == nil)
    }

    @Test func `a manager controls only the data directory that its configuration names`() throws {
        let patroni = try folder.write(folder.configuration(), to: "patroni.yml")
        let repmgr = try folder.write("node_id=1\ndata_directory = '\(folder.path)/data' # here\n", to: "repmgr.conf")
        #expect(symlink(folder.path + "/data", folder.path + "/link") == 0)
        let managers = [
            process("patroni", patroni), process("repmgrd", "-f", repmgr), process("pg_autoctl", "run", "--pgdata=\(folder.path)/data"),
        ]
        for manager in managers {
            #expect(manager?.controls(dataDirectory: folder.path + "/link") == true)
            #expect(manager?.controls(dataDirectory: folder.path) == false)
        }
    }

    @Test func `a Patroni whose configuration cannot be read controls a data directory that has its files`() throws {
        let manager = try #require(process("patroni", try folder.write("a: [\n", to: "patroni.yml")))
        try folder.write("", to: "data/postgresql.base.conf")
        #expect(!manager.controls(dataDirectory: folder.path + "/data"), "that file outlives a migration")
        try folder.write("{}", to: "data/patroni.dynamic.json")
        #expect(manager.controls(dataDirectory: folder.path + "/data"))
    }

    @Test func `a manager in a container does not control a data directory only because the path is the same`() {
        let (data, other) = (FileStatus(of: folder.path + "/data"), FileStatus(of: folder.path))
        #expect(!ManagerProcess.isSameDirectory(ours: nil, theirs: data, isSamePath: true), "this node has none yet")
        #expect(!ManagerProcess.isSameDirectory(ours: data, theirs: nil, isSamePath: true))
        #expect(!ManagerProcess.isSameDirectory(ours: data, theirs: other, isSamePath: true))
        #expect(ManagerProcess.isSameDirectory(ours: data, theirs: data, isSamePath: false), "it is mounted there")
        #expect(ManagerProcess.isSameDirectory(ours: nil, theirs: nil, isSamePath: true), "both would create it")
        #expect(!ManagerProcess.isSameDirectory(ours: nil, theirs: nil, isSamePath: false))
    }

    @Test func `AG5 no cluster is created from the data of a Patroni that was only stopped here`() throws {
        let text = """
            node: {name: a, address: 127.0.0.1, state_dir: \(folder.path)/state}
            raft: {bootstrap: true}
            postgresql: {bin_dir: /b, data_dir: \(folder.path)/data}
            """
        let configuration = try ConfigurationFile.parse(text: text).configuration
        #expect(OtherManagerCheck(configuration: configuration).refusal == nil)
        try folder.write("{}", to: "data/patroni.dynamic.json")
        #expect(OtherManagerCheck(configuration: configuration).refusal?.hint?.contains("migrate-from-patroni") == true)
        try MigrationRecord(patroniUnit: "patroni.service", wasEnabled: true, configFile: "/c", members: ["a"], formerEntries: [])
            .save(for: configuration)
        #expect(OtherManagerCheck(configuration: configuration).refusal == nil, "it is being taken over")
    }
}
