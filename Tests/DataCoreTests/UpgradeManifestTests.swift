import DataCore
import Testing

@Suite struct UpgradeManifestTests {
    private func directory(_ path: String, old: String?, _ names: [String], transferred: Set<UInt32> = []) -> UpgradeManifest.Directory {
        UpgradeManifest.Directory(path: path, oldPath: old, files: names.map { .init(name: $0, size: 8192) }) { transferred.contains($1) }
    }

    @Test func `AG27 transferred relations are linked with all their forks, and the rest is fetched`() {
        let names: [String] = ["1259", "1259_vm", "16400", "16400.1", "16400_fsm", "16401", "PG_VERSION", "pg_filenode.map"]
        let found: UpgradeManifest.Directory = directory("base/5", old: "base/5", names, transferred: [16400])
        #expect(found.linked == [16400])
        #expect(found.fetched.map(\.name) == ["1259", "1259_vm", "16401", "PG_VERSION", "pg_filenode.map"])
        #expect(found.filesToLink(among: ["1259", "16400", "16400.1", "16400_vm", "164001"]).names == ["16400", "16400.1", "16400_vm"])
    }

    @Test func `AG27 of an unlogged relation a replica gets only the init fork`() {
        let found = directory("base/5", old: "base/5", ["16500", "16500_fsm", "16500_init"], transferred: [16500])
        #expect(found.linked.isEmpty && found.fetched.map(\.name) == ["16500_init"])
    }

    @Test func `AG27 a replica without the main fork of a linked relation is found out`() {
        #expect(directory("base/5", old: "base/5", ["16400"], transferred: [16400]).filesToLink(among: ["16400_vm"]).missing == [16400])
    }

    @Test func `AG27 configuration, logs and what a running server changes are not sent`() {
        let top: [String] = ["PG_VERSION", "pg_hba.conf", "postgresql.auto.conf", "postmaster.opts", "server.key"]
        #expect(directory("", old: nil, top).fetched.map(\.name) == ["PG_VERSION"])
        #expect(directory("global", old: nil, ["pg_control", "pg_internal.init"]).fetched.map(\.name) == ["pg_control"])
        #expect(directory("pg_stat", old: nil, ["pgstat.stat"]).fetched.isEmpty)
        #expect(UpgradeManifest.isLocal(name: "pg_upgrade_output.d", directory: ""))
    }

    @Test func `small files share a request, large ones are divided, and empty ones are not forgotten`() {
        let files: [UpgradeManifest.File] = [("a", 4), ("b", 0), ("c", 6), ("d", 25)].map { .init(name: $0, size: $1) }
        let only: UpgradeManifest.Directory = UpgradeManifest.Directory(path: "global", oldPath: nil, files: files) { _, _ in false }
        let batches: [[UpgradeManifest.Piece]] = UpgradeManifest(upgradeID: "up", directories: [only]).batches(maximumBytes: 10)
        #expect(batches.map { $0.map(\.count) } == [[4, 0, 6], [10], [10], [5]])
        #expect(batches.last?.first?.path == "global/d" && batches.last?.first?.offset == 20)
    }
}
