import ClusterModel
import Testing

/// Ways to fill a data directory, and targets of recovery.
@Suite struct CopyMethodTests {
    @Test func `words in braces are filled in, left out or repeated`() {
        let values: [CopyMethod.Placeholder: [String]] = [
            .dataDirectory: ["/data"], .target: [], .tablespace: ["1=/a", "2=/b"], .node: ["n1"],
        ]
        #expect(CopyMethod.filled("--pg1-path={data_dir}", values) == ["--pg1-path=/data"])
        #expect(CopyMethod.filled("{node}:{data_dir}/x", values) == ["n1:/data/x"])
        #expect(CopyMethod.filled("--target={target}", values) == [])
        #expect(CopyMethod.filled("{target|latest}", values) == ["latest"])
        #expect(CopyMethod.filled("--map={tablespace}", values) == ["--map=1=/a", "--map=2=/b"])
        #expect(CopyMethod.filled(#"{"a":1} {} {A}"#, values) == [#"{"a":1} {} {A}"#])
        #expect(CopyMethod.filled("", values) == [""])
        #expect(CopyMethod.unknownPlaceholder(in: "{data_dir} {datadir}") == "datadir")
        #expect(CopyMethod.unknownPlaceholder(in: "{data_dir} {$x}") == nil)
    }

    @Test func `a base backup is the last resort unless the list says otherwise`() {
        let own = CopyMethod(name: "own", command: ["/x"])
        #expect(CopyMethod.order([.baseBackup]) == [.baseBackup])
        #expect(CopyMethod.order([own]) == [own, .baseBackup])
        #expect(CopyMethod.order([.baseBackup, own]) == [.baseBackup, own])
        #expect(CopyMethod.order([own, .nothingElse]) == [own])
    }

    @Test func `presets are arguments that need nothing but names`() throws {
        for name in CopyMethod.presetNames {
            let method = try #require(CopyMethod.preset(name, source: "backup@host"))
            #expect(method.name == name && method.secrets.isEmpty)
            #expect((method.command + [method.restoreCommand ?? ""]).allSatisfy { CopyMethod.unknownPlaceholder(in: $0) == nil })
            #expect(method.isBaseBackup == (method.restoreCommand == nil))
        }
        #expect(CopyMethod.preset("barman") == nil && CopyMethod.preset("rsync") == nil)
    }

    @Test func `secrets in arguments are found, and a preset has none`() {
        let method = CopyMethod(
            name: "own",
            command: [
                "/x", "--repo1-s3-key=TOPKEY", "--password", "hunter22", "s3://user:pa55@host/b", "--key-file=/etc/key", "--stanza=main",
                "--token={node}",
            ])
        #expect(Set(method.secrets) == ["TOPKEY", "hunter22", "pa55"])
        #expect(!method.isPreset)
        for (name, source) in [("pgbackrest", nil), ("pgbackrest", "main"), ("wal-g", "/a"), ("barman", "u@h"), ("barman", "u@h/db")] {
            #expect(CopyMethod.preset(name, source: source)?.isPreset == true)
        }
    }

    @Test func `a target of recovery is one that PostgreSQL and its tools read alike`() {
        #expect(RecoveryTarget("latest") == .latest && RecoveryTarget("immediate")?.setting?.name == "recovery_target")
        #expect(RecoveryTarget("time=2026-02-17T03:00:00+01:00")?.value == "2026-02-17 02:00:00+00")
        #expect(RecoveryTarget("time=2026-02-17 02:00:00.123456")?.value == "2026-02-17 02:00:00.123456+00")
        #expect(RecoveryTarget("lsn=0/3000060")?.setting?.value == "0/3000060")
        #expect(RecoveryTarget("xid=742")?.setting?.name == "recovery_target_xid")
        #expect(RecoveryTarget("name=before import")?.text == "name=before import")
        for text in ["", "time", "time=", "time=soon", "lsn=3", "xid=-1", "xid=2", "later=1", "name="] {
            #expect(RecoveryTarget(text) == nil, "\(text)")
        }
    }
}
