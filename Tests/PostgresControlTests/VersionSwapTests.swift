import ClusterModel
import DataCore
import Host
import PostgresTestKit
import Testing

@testable import PostgresControl

/// Directories that only look like data directories, with a tablespace and a separate WAL directory.
@Suite struct VersionSwapTests {
    private let directory: TestDirectory = TestDirectory("pgb-swap")

    private var input: PostgresSettingsInput {
        PostgresSettingsInput(
            binDirectory: "/bin", dataDirectory: directory.file("data"), stateDirectory: directory.file("state"), socketDirectory: "/tmp",
            port: 5432, listenAddresses: [], logFile: directory.file("log"))
    }

    private func makeCluster(at path: String, wal: String, major: Int) throws {
        let space: String = directory.file("space")
        for made in [path + "/global", path + "/pg_tblspc", wal, "\(space)/PG_\(major)_1"] { try DurableFiles.makeDirectory(made) }
        for file in [path + "/PG_VERSION", path + "/global/pg_control", wal + "/segment", "\(space)/PG_\(major)_1/table"] {
            try DurableFiles.write("\(major)", to: file, lasting: false)
        }
        try DurableFiles.link(path + "/pg_wal", to: wal)
        try DurableFiles.link(path + "/pg_tblspc/7", to: space)
    }

    private func makeSwap() throws -> VersionSwap {
        try DurableFiles.makeDirectory(input.ownDirectory)
        try makeCluster(at: input.dataDirectory, wal: directory.file("wal"), major: 15)
        let upgrade: PostgresUpgrade = PostgresUpgrade(
            id: "up", from: 15, to: 18, mode: .link, primary: try #require(NodeName("a")), token: FencingToken(1), oldSystemIdentifier: 1)
        let swap: VersionSwap = VersionSwap(input: input, journal: try UpgradeJournal(upgrade: upgrade, input: input))
        try makeCluster(at: swap.directory(.new), wal: try #require(swap.walDirectory(.new)), major: 18)
        return swap
    }

    private func expectOnly(major: Int) throws {
        for file in ["PG_VERSION", "global/pg_control", "pg_wal/segment", "pg_tblspc/7/PG_\(major)_1/table"] {
            #expect(try Files.read(input.dataDirectory + "/" + file) == "\(major)", "\(file)")
        }
        #expect(try Files.list(directory.path) == ["data", "space", "state", "wal"])
        #expect(try Files.list(directory.file("space")) == ["PG_\(major)_1"])
        #expect(try Files.list(directory.file("wal")) == ["segment"])
    }

    @Test func `AG27 each rename of an upgrade can be repeated, and the old files stay until they are deleted`() throws {
        defer { directory.remove() }
        let swap: VersionSwap = try makeSwap()
        for _ in 0..<2 { try swap.putAside(as: .old) }
        for _ in 0..<2 { try swap.installNew() }
        #expect(try Files.list(swap.directory(.old) + "/global") == ["pg_control.old"])
        try swap.deleteOld()
        try expectOnly(major: 18)
    }

    @Test func `AG27 an unfinished migration from Patroni refuses an upgrade`() throws {
        defer { directory.remove() }
        try makeCluster(at: input.dataDirectory, wal: directory.file("wal"), major: 15)
        #expect(try UpgradeChecker.fileProblem(to: 18, input: input) == nil)
        try DurableFiles.makeDirectory(input.stateDirectory + "/" + PatroniFiles.migrationDirectoryName)
        #expect(try UpgradeChecker.fileProblem(to: 18, input: input)?.contains("Patroni") == true)
    }

    @Test func `AG27 a WAL directory inside the data directory refuses an upgrade`() throws {
        defer { directory.remove() }
        try makeCluster(at: input.dataDirectory, wal: input.dataDirectory + "/wal", major: 15)
        #expect(try UpgradeChecker.fileProblem(to: 18, input: input)?.contains("inside the data directory") == true)
    }

    @Test(arguments: 0...2)
    func `AG27 the old data directory comes back from every stage`(completed: Int) throws {
        defer { directory.remove() }
        let swap: VersionSwap = try makeSwap()
        if completed >= 1 { try swap.putAside(as: .old) }
        if completed >= 2 {
            try swap.installNew()
            for _ in 0..<2 { try swap.putAside(as: .new) }
        }
        for _ in 0..<2 { try swap.installOld() }
        try swap.deleteNew()
        try expectOnly(major: 15)
    }

    @Test func `AG27 a tablespace of the new version is not deleted while the new version is in place`() throws {
        defer { directory.remove() }
        let swap: VersionSwap = try makeSwap()
        try swap.putAside(as: .old)
        try swap.installNew()
        try swap.deleteNew()
        #expect(try Files.read(input.dataDirectory + "/pg_tblspc/7/PG_18_1/table") == "18")
    }

    @Test(arguments: [
        ("/usr/lib/postgresql/15/bin", "/usr/lib/postgresql/18/bin"), ("/usr/pgsql-15/bin", "/usr/pgsql-18/bin"), ("/usr/bin", nil),
    ])
    func `the new programs are sought beside the old ones`(old: String, new: String?) {
        defer { directory.remove() }
        #expect(InstalledPrograms.sibling(of: old, major: 18) == new)
    }
}
