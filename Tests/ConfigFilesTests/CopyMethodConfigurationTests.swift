import ClusterModel
import Testing

@testable import ConfigFiles

/// postgresql.clone and postgresql.bootstrap.
@Suite struct CopyMethodConfigurationTests {
    private func postgresql(_ text: String) throws -> NodeConfiguration.PostgreSQL {
        try #require(try loadedWith("postgresql: {\(text)}").postgresql)
    }

    @Test func `methods are names, or commands with a name`() throws {
        #expect(try postgresql("").clone.methods == [.baseBackup])
        #expect(try postgresql("clone: {methods: pgbackrest}").clone.methods == [try #require(CopyMethod.preset("pgbackrest"))])
        let nas = #"{name: nas, command: [/opt/restore, "{data_dir}"], restore_command: "cp /nas/%f %p"}"#
        let list = "clone: {methods: [{name: pgbackrest, source: main, time_limit: 2h}, \(nas), none]}"
        let methods = try postgresql(list).clone.methods
        #expect(methods.map(\.name) == ["pgbackrest", "nas", "none"])
        #expect(methods[0].command.contains("--stanza=main") && methods[0].timeLimit == .seconds(7200))
        #expect(methods[1].command == ["/opt/restore", "{data_dir}"] && methods[1].restoreCommand == "cp /nas/%f %p")
    }

    @Test(arguments: [
        ("clone: {methods: rsync}", "which is not basebackup, pgbackrest"), ("clone: {methods: barman}", "needs its machine"),
        ("clone: {methods: [none]}", "has no method"), ("clone: {methods: [{name: x}]}", "has no command"),
        ("clone: {methods: [{command: [/x]}]}", "has no name"), ("clone: {methods: [{name: x, command: [bin/x]}]}", "runs \"bin/x\""),
        ("clone: {methods: [{name: x, command: [/x, \"{datadir}\"]}]}", "not a known placeholder"),
        ("clone: {methods: [{name: x, command: [/x], shell: a}]}", "unknown key"),
        ("clone: {methods: [{name: pgbackrest, source: \"a;b\"}]}", "shell metacharacters"),
        ("bootstrap: {method: basebackup}", "no server to copy from"), ("bootstrap: {recovery_target: latest}", "needs"),
        ("bootstrap: {method: pgbackrest, recovery_target: tomorrow}", "which is not latest"),
        ("bootstrap: {method: pgbackrest, backup: --force}", "does not begin with"),
        ("bootstrap: {method: pgbackrest, recovery_target_timeline: 0}", "the number of a timeline"),
    ])
    func `what cannot work is refused with the reason`(text: String, reason: String) {
        let found = errorsWith("postgresql: {\(text)}")
        #expect(found.count == 1 && found.first?.contains(reason) == true, "\(found)")
    }

    @Test func `a new cluster's data may come from a backup`() throws {
        #expect(try postgresql("").restorePlan == nil)
        let plan = try #require(
            try postgresql(
                "bootstrap: {method: wal-g, backup: base_1, recovery_target: \"time=2026-02-17T02:00:00Z\", recovery_target_timeline: 3}"
            ).restorePlan)
        #expect(plan.method.name == "wal-g" && plan.backup == "base_1" && plan.timeline == "3" && plan.isInclusive)
        #expect(plan.target == .time("2026-02-17 02:00:00+00"))
    }

    @Test func `secrets among the arguments are shown nowhere, leave with no backup, and are warned about`() throws {
        let text = """
            node: {name: a, address: 127.0.0.1}
            postgresql:
              clone:
                methods:
                  - name: own
                    command: [/opt/restore, "--s3-key=TOPSECRET7", "{data_dir}"]   # from the vault

            """
        let loaded = try ConfigurationFile.parse(text: text, tokenFiles: .skip)
        #expect(!loaded.configuration.description.contains("TOPSECRET7"))
        #expect(loaded.warnings.contains { $0.message.contains("looks like a secret") && !$0.message.contains("TOPSECRET7") })
        let redacted = try ConfigurationRedaction.redact(Array(text.utf8), file: "t", for: .backup)
        let clean = String(decoding: redacted.bytes, as: UTF8.self)
        #expect(clean.contains("[/opt/restore, \"!redacted\", \"!redacted\"]\n"))
        #expect(redacted.paths == ["postgresql.clone.methods"])
    }
}
