import DataCore
import Testing

@Suite struct OwnedPathTests {
    @Test(arguments: [
        "/pg/main.quarantine-20260102T030405Z", "/pg/my.data.quarantine-20260102T030405Z-2", "/pg/main.clone-0a1b2c3d",
        "/pg/main.pgbastion-init", "/ts/pgsql_tmp.pgbastion-clone-0a1b2c3d", "/ts/pgsql_tmp.pgbastion-init",
        "/pg/main/pgsql_tmp.pgbastion-pgbastion-init", "/pg/main/pgsql_tmp.pgbastion-made", "/space.clone-main-0a1b2c3d",
        "/tmp/pgbastion-recovery-Ab12Cd", "/state/postgresql/saved-configuration",
        "/raft.reset-20260102T030405Z", "/raft/.undone-20260102T030405Z", "/tmp/pgbastion-drill-Ab12Cd",
        "/s/unarchived-wal/00000002.history", "/pg/main.lost-20260102T030405Z", "/state/postgresql/lost-20260102T030405Z",
    ])
    func `generated names are owned`(path: String) { #expect(OwnedPath(generated: path)?.path == path) }

    @Test(arguments: [
        "", "/", "/pg/main", "/pg/main.init", "/pg/main.initial", "/pg/main.made", "/pg/main.clone-for-audit",
        "/pg/main.clone-0a1b2c3d.bak",
        "/pg/main.quarantine-notes", "/pg/main.quarantine-20260102T030405Z-keep", "/pg/main.quarantine-20260102T030405Z/",
        "/pg/main.quarantine-20260102T030405Z/..", "/pg/.clone-0a1b2c3d", "/ts.clone-a", "/ts/pgsql_tmp.pgbastion-displaced",
        "/pg/main/pgsql_tmp.pgbastion-membership", "/pg/main.lost-20260102T030405Z-keep", "/pg/lost+found",
        "/raft.reset-1", "/raft.pre-restore-20260102T030405Z", "/tmp/pgbastion-drill-Ab12Cd-keep", "/s/unarchived-wal/notes",
        "/pg/main/pg_wal/00000002.history",
    ])
    func `nothing else is`(path: String) { #expect(OwnedPath(generated: path) == nil) }

    @Test func `a slot name cannot leave pg_replslot`() {
        #expect(OwnedPath(slot: "cdc_1.tmp", dataDirectory: "/d")?.path == "/d/pg_replslot/cdc_1.tmp")
        #expect(["", "..", "../base", "a/b", "Notes"].allSatisfy { OwnedPath(slot: $0, dataDirectory: "/d") == nil })
    }

    @Test func `a sandbox owns only its nodes`() {
        #expect(["/s", "/s/node1", "/s/node12/raft", "/s/node1/data"].allSatisfy { OwnedPath(path: $0, inSandbox: "/s") != nil })
        #expect(["/", "/s2", "/s/notes", "/s/node1/..", "/t/node1"].allSatisfy { OwnedPath(path: $0, inSandbox: "/s") == nil })
        #expect(OwnedPath(path: "/", inSandbox: "/") == nil)
    }

    @Test func `mount points at or below the path are found`() {
        let wal = OwnedPath(walOfCopy: "/d")
        #expect(wal.mountPoint(among: ["/", "/d", "/d/pg_wal2"]) == nil)
        #expect(wal.mountPoint(among: ["/d/pg_wal"]) == "/d/pg_wal" && wal.mountPoint(among: ["/d/pg_wal/a"]) == "/d/pg_wal/a")
    }
}

@Suite struct OldDataPolicyTests {
    private static let day: Int64 = 86_400
    private let policy = OldDataPolicy(now: 100 * day)

    private func reason(age: Int64, keepUntil: Int64? = nil, isDiskLow: Bool = false) -> String? {
        let data = OldData(path: "old", replacedAt: (100 - age) * Self.day, keepUntil: keepUntil.map { $0 * Self.day })
        return policy.deletionReason(for: data, defaultRetentionDays: 7, isDiskLow: isDiskLow)
    }

    @Test func `the default retention gives way to a full disk, and a requested one does not`() {
        #expect(reason(age: 7) == nil)
        #expect(reason(age: 8) == "it is older than 7 days")
        #expect(reason(age: 1, isDiskLow: true) == "the disk is nearly full")
        #expect(reason(age: 20, keepUntil: 101, isDiskLow: true) == nil)
        #expect(reason(age: 0, keepUntil: 100) == "its --keep-old period has ended")
    }
}

@Suite struct LocalFileRuleTests {
    @Test func `name lists of pg_hba are found`() {
        #expect(LocalFileRule.nameLists(inHBA: "# @no\r\nhost @dbs bob,@admins all md5 # @no\n") == ["dbs", "admins"])
    }

    @Test func `referenced paths select their top-level entry, but never the server's own`() {
        let paths = ["conf.d", "./tls/key", "/d/krb/keytab", "/etc/ssl/x", "../other/y", "base/1", "pg_wal", ".", "/data/z"]
        let rule = LocalFileRule(referencedPaths: paths, dataDirectory: "/d")
        let names = ["base", "conf.d", "etc", "krb", "log", "other", "pg_hba.conf", "pg_wal", "recovery.conf", "server.key", "tls", "z"]
        #expect(names.filter { rule.includes(name: $0) } == ["conf.d", "krb", "pg_hba.conf", "server.key", "tls"])
    }
}
