import DataCore
import RaftCore
import Testing

@Suite struct OwnedPathTests {
    @Test(arguments: [
        "/pg/main.quarantine-20260102T030405Z", "/pg/my.data.quarantine-20260102T030405Z-2", "/pg/main.clone-0a1b2c3d",
        "/pg/main.pgbastion-init", "/ts/pgsql_tmp.pgbastion-clone-0a1b2c3d", "/ts/pgsql_tmp.pgbastion-init",
        "/pg/main/pgsql_tmp.pgbastion-pgbastion-init", "/pg/main/pgsql_tmp.pgbastion-made", "/space.clone-main-0a1b2c3d",
        "/tmp/pgbastion-recovery-Ab12Cd", "/state/postgresql/saved-configuration",
    ])
    func `generated names are owned`(path: String) { #expect(OwnedPath(generated: path)?.path == path) }

    @Test(arguments: [
        "", "/", "/pg/main", "/pg/main.init", "/pg/main.initial", "/pg/main.made", "/pg/main.clone-for-audit",
        "/pg/main.clone-0a1b2c3d.bak",
        "/pg/main.quarantine-notes", "/pg/main.quarantine-20260102T030405Z-keep", "/pg/main.quarantine-20260102T030405Z/",
        "/pg/main.quarantine-20260102T030405Z/..", "/pg/.clone-0a1b2c3d", "/ts.clone-a", "/ts/pgsql_tmp.pgbastion-displaced",
        "/pg/main/pgsql_tmp.pgbastion-membership", "/pg/main.lost-20260102T030405Z",
    ])
    func `nothing else is`(path: String) { #expect(OwnedPath(generated: path) == nil) }

    @Test func `a slot name cannot leave pg_replslot`() {
        #expect(OwnedPath(slot: "cdc_1.tmp", dataDirectory: "/d")?.path == "/d/pg_replslot/cdc_1.tmp")
        #expect(["", "..", "../base", "a/b", "Notes"].allSatisfy { OwnedPath(slot: $0, dataDirectory: "/d") == nil })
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

    @Test(arguments: 1...5) func `a room plan frees enough, stops there, and spares retained data`(seed: Int) {
        var random = SeededGenerator(seed: UInt64(seed))
        for _ in 0..<200 {
            let old = (0..<Int.random(in: 0...4, using: &random)).map { index in
                let until = [nil, 99 * Self.day, 101 * Self.day].randomElement(using: &random) ?? nil
                return (data: OldData(path: "\(index)", replacedAt: 0, keepUntil: until), bytes: UInt64.random(in: 1...50, using: &random))
            }
            let (needed, free) = (UInt64.random(in: 1...200, using: &random), UInt64.random(in: 0...50, using: &random))
            let current = UInt64.random(in: 0...100, using: &random)
            let deletable = old.filter { $0.data.keepUntil != 101 * Self.day }
            let most = deletable.reduce(free) { $0 + $1.bytes }
            let plan = policy.roomPlan(neededBytes: needed, freeBytes: free, old: old, currentBytes: current)
            #expect((plan != nil) == (most + current >= needed))
            guard let plan else { continue }
            let deleted = deletable.prefix(plan.deletes.count)
            #expect(plan.deletes == deleted.map(\.data))
            #expect(plan.deletesCurrentData == (most < needed))
            #expect(plan.deletesCurrentData || deleted.reduce(free) { $0 + $1.bytes } >= needed)
            #expect(deleted.isEmpty || deleted.dropLast().reduce(free) { $0 + $1.bytes } < needed)
        }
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
