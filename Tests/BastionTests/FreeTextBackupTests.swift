import BackupArchive
import ClusterModel
import ConfigFiles
import FailoverCore
import Host
import LocalNode
import Testing

@testable import Backups
@testable import Operations

/// Free text is in a backup only if that is encrypted.
@Suite struct FreeTextBackupTests {
    private let node = StoppedNode()

    @Test func `commands, custom settings and the parameters of runs need encryption`() throws {
        try node.make(entries: 3, committed: 3)
        var state = try StoppedDirectory.open(node.raft).committed.state
        let values: JSONValue = ["archive_command": "push -k HUSH", "restore_command": "cp /wal/%f %p", "app.signing": "HUSH"]
        state.postgresParameters = try JSONText.decode(
            PostgresParametersRecord.self,
            from: ["values": values, "version": .integer(1), "updated_at": .integer(0), "updated_by": "root"] as JSONValue)
        var run = RunSummary(id: "r1", runbook: "site", sha256: "00", status: "failed", user: "root", startedAt: 1)
        (run.params, run.message) = (["command": "login HUSH"], "login HUSH failed")
        state.runs = [run]

        let plain = try RedactedState(state)
        #expect(!String(decoding: plain.bytes, as: UTF8.self).contains("HUSH"))
        #expect(plain.state.postgresParameters?.values == ["restore_command": "cp /wal/%f %p"])
        #expect(plain.removedSettings == ["archive_command": "push !redacted", "app.signing": "!redacted"])
        let whole = try RedactedState(state, keepsFreeText: true)
        #expect(whole.state == state && whole.removedSettings.isEmpty)
    }

    @Test func `the warning names what a restore would lack, and never the token`() {
        var secrets = BackupManifest.Secrets(redacted: [.init(path: "api.auth_token")])
        #expect(secrets.omissionNotice(isEncrypted: false) == nil)
        secrets.redacted += [.init(path: "hooks.on_stop"), .init(.setting, name: "archive_command", value: "push -k HUSH")]
        #expect(secrets.omissionNotice(isEncrypted: false)?.contains("backup: hooks.on_stop, pgconfig.archive_command; an encr") == true)
        secrets.redactFreeText()
        #expect(secrets.settings == ["archive_command": "push !redacted"])
    }

    @Test func `a restored file is valid without its hook, and keeps the node's other settings`() throws {
        let text = """
            node: {name: a, address: 127.0.0.1}
            hooks: {before_promotion: [/bin/fence, "!redacted"], before_promotion_required: true, on_start: [/bin/a, 'b, "c"\\n']}
            postgresql: {local_parameters: {work_mem: 8MB, restore_command: "get !redacted"}}
            """
        let configuration = try ConfigurationText(parsing: Array(text.utf8), file: "t").parsed(as: "t")
        #expect(configuration.hooks.beforePromotion.isEmpty && configuration.postgresql?.localParameters == ["work_mem": "8MB"])
        #expect(configuration.hooks.onStart == ["/bin/a", #"b, "c"\n"#])
    }

    @Test func `config diff finds commands that differ without showing them`() throws {
        func facts(_ digests: [String: String]?, shown: String = "[/bin/tell, !redacted]") -> ConfigurationFacts {
            var facts = ConfigurationFacts()
            (facts.values, facts.freeTextDigests) = ([ConfigurationValue(key: "hooks.on_stop", value: shown)], digests)
            return facts
        }
        let (a, b, own) = (try #require(NodeName("a")), try #require(NodeName("b")), facts(["hooks.on_stop": "1"]))
        let found = ConfigurationDifference.find(in: [(a, own), (b, facts(["hooks.on_stop": "2"]))])
        #expect(found.first?.values.map(\.value) == ["[/bin/tell, !redacted] (variant 1)", "[/bin/tell, !redacted] (variant 2)"])
        #expect(ConfigurationDifference.find(in: [(a, own), (b, own)]).isEmpty)
        #expect(ConfigurationDifference.find(in: [(a, own), (b, facts(nil, shown: "[/bin/tell, HUSH]"))]).isEmpty)
    }

    @Test func `pgBackRest's command options need encryption`() throws {
        let files = PgBackRestFiles(directory: node.path("pgbackrest"))
        let text = "[global]\ncmd-ssh=/usr/bin/ssh\nrepo1-host-cmd=login HUSH\nrecovery-option=primary-conninfo=host=HUSH\n"
        try DurableFiles.replace(text, at: files.directory + ".conf")
        let plain = "[global]\ncmd-ssh=/usr/bin/ssh\nrepo1-host-cmd=login !redacted\nrecovery-option=primary-conninfo=!redacted\n"
        #expect(files.archived() == ["pgbackrest.conf": plain] && files.archived(keepsCommands: true) == ["pgbackrest.conf": text])
    }
}
