import ClusterModel
import Operations
import Testing

@testable import Backups

/// The decisions of `backup setup` and `backup --data`. Tests/Recovery/test_data_backups.py runs both with pgBackRest.
@Suite struct DataBackupSetupTests {
    private static let keys: [String: String] = ["AWS_ACCESS_KEY_ID": "HUSH-id", "AWS_SECRET_ACCESS_KEY": "HUSH-key"]

    private func chosen(
        _ options: JSONValue, existing: String = "", passphrase: String? = nil, variables: [String: String] = [:]
    ) throws(BastionError) -> PgBackRestConfiguration {
        try RepositoryChoice(
            input: try JSONText.decode(BackupSetupInput.self, from: options), existing: parsed(existing),
            passphrase: passphrase.map { Secret($0) }, newPassphrase: Secret("HUSH-new"), variable: { variables[$0] }
        ).configuration()
    }

    private func parsed(_ text: String) -> PgBackRestConfiguration {
        PgBackRestConfiguration(stanza: "main", lines: text.split(separator: "\n").map(String.init))
    }

    @Test func `a new repository is encrypted, and a second run changes nothing`() throws {
        let first = try chosen(["repo": "/store//data/"])
        #expect(
            first.text == """
                [global]
                repo1-path=/store/data
                repo1-cipher-type=aes-256-cbc
                repo1-cipher-pass=HUSH-new
                repo1-retention-full=2
                start-fast=y
                lock-path=/dev/shm/pgbackrest

                """)
        let existing = first.text.replacing("HUSH-new", with: "HUSH-old")
        #expect(try chosen(["repo": "/store/data"], existing: existing).text == existing)
        #expect(try chosen([:], existing: existing).text == existing)
    }

    @Test func `the operator's options and sections stay, and those of the server are not shared`() throws {
        let existing =
            "[main]\npg1-path=/d\nrepo1-retention-full = 9\n[global]\n# note\nrepo1-path=/r\n[global:archive-push]\nprocess-max=2"
        let kept = try chosen(["option": .array(["compress-type=zst"])], existing: existing)
        #expect(kept.differences(from: parsed(existing)) == ["compress-type", "pg1-path", "start-fast"])
        let changed = try chosen(["retention_full": .integer(4)], existing: existing)
        #expect(changed.options.filter { $0.name == "repo1-retention-full" }.map(\.value) == ["4"])
    }

    @Test func `another repository needs --replace, and gets none of the former location`() throws {
        let s3 = try chosen(["repo": "s3://bucket/pg?endpoint=https://vault:9000"], variables: Self.keys)
        #expect(s3["repo1-s3-endpoint"] == "vault:9000" && s3["repo1-path"] == "/pg" && s3["repo1-s3-key-secret"] == "HUSH-key")
        #expect(
            #expect(throws: BastionError.self) { try chosen(["repo": "/r"], existing: s3.text) }?.checks.first?.id == "other_repository")
        #expect(try chosen(["repo": "/r", "replace": .bool(true)], existing: s3.text).differences(from: try chosen(["repo": "/r"])) == [])
    }

    @Test func `the encryption of a repository never changes, but a missing passphrase can be supplied`() throws {
        let encrypted = "[global]\nrepo1-path=/r\nrepo1-cipher-type=aes-256-cbc\n"
        let complete = encrypted + "repo1-cipher-pass=HUSH-old"
        #expect(try chosen([:], existing: encrypted, passphrase: "HUSH-old")["repo1-cipher-pass"] == "HUSH-old")
        #expect(throws: BastionError.self) { try chosen(["replace": .bool(true)], existing: complete, passphrase: "HUSH-other") }
        #expect(throws: BastionError.self) { try chosen(["no_encryption": .bool(true)], existing: complete) }
        #expect(throws: BastionError.self) { try chosen([:], existing: "[global]\nrepo1-path=/r", passphrase: "HUSH-old") }
    }

    @Test(
        arguments: [
            [:], ["repo": "relative"], ["repo": "-"], ["repo": "remote:path"], ["repo": "sftp://u@h/p"], ["repo": "u@h:relative"],
            ["repo": "s3://bucket/p"], ["repo": "s3://bucket/p?region=r"], ["repo": "s3://bucket/p?endpoint=http://vault"],
            ["repo": "s3://bucket/p?region=r&profile=p"], ["repo": "s3://id:HUSH@bucket/p?region=r"],
            ["repo": "/r", "option": .array(["repo1-s3-key-secret=HUSH"])], ["repo": "/r", "option": .array(["HUSH"])],
            ["repo": "/r", "option": .array(["pg1-port=1"])], ["repo": "/r", "option": .array(["repo1-path=/other"])],
            ["repo": "/r", "option": .array(["log-path=/x\nrepo1-path=HUSH"])],
        ] as [JSONValue])
    func `bad input is a usage error that repeats no secret`(options: JSONValue) {
        let error = #expect(throws: BastionError.self) { try chosen(options) }
        #expect(error?.code == .usage && error?.description.contains("HUSH") == false)
    }

    @Test func `a repository host gets the options and the way back as variables`() throws {
        let variables = try chosen(["repo": "postgres@vault:/srv/pg"]).hostEnvironment(host: "10.0.1.2", user: "postgres")
        #expect(variables.contains("PGBACKREST_PG1_HOST=10.0.1.2") && variables.contains("PGBACKREST_REPO1_CIPHER_PASS=HUSH-new"))
        #expect(!variables.contains { $0.contains("REPO1_HOST") })
    }

    private func change(_ command: String?, managed: [String: String] = [:], mayReplace: Bool = false) throws -> ArchivingChange {
        let server = LocalServer.Settings(
            archiveMode: command == nil ? "off" : "on", archiveCommand: command ?? "(disabled)", archiveLibrary: "",
            hasArchiveTimeout: false, isInRecovery: false, signedIdentifier: 7)
        return try ArchivingChange(
            stanza: "main", servers: [try #require(NodeName("n1")): server], managed: managed, mayReplace: mayReplace)
    }

    @Test func `archiving is turned on once, and another archive is replaced only on request`() throws {
        let first = try change(nil)
        #expect(first.settings.keys.sorted() == ["archive_command", "archive_mode", "archive_timeout", "restore_command"])
        #expect(first.restarts.count == 1)
        let second = try change(first.settings["archive_command"], managed: first.settings)
        #expect(second.settings.isEmpty && second.restarts.isEmpty)
        #expect(throws: BastionError.self) { try change("wal-g wal-push %p") }
        #expect(throws: BastionError.self) { try change("pgbackrest --stanza=main --config=/other archive-push %p") }
        let replaced = try change("wal-g wal-push %p", managed: ["restore_command": "wal-g wal-fetch %f %p"], mayReplace: true)
        #expect(replaced.settings["restore_command"] == first.settings["restore_command"] && replaced.restarts.isEmpty)
    }

    private func stored(code: Int = 0, backups: [(type: String, day: Int, database: Int)], identifier: UInt64 = .max, key: Int = 1) throws
        -> StoredBackups
    {
        let entries = backups.map {
            #"{"label":"\#($0.day)","type":"\#($0.type)","timestamp":{"start":\#($0.day * 86_400)},"#
                + #""database":{"id":\#($0.database),"repo-key":\#(key)}}"#
        }
        let text = """
            [{"repo":[{"key":\(key),"status":{"code":\(code),"message":"why"}}],"backup":[\(entries.joined(separator: ","))],
            "db":[{"id":1,"repo-key":\(key),"system-id":5},{"id":2,"repo-key":\(key),"system-id":\(UInt64.max)}]}]
            """
        return try StoredBackups.all(info: try JSONParser.parse(Array(text.utf8)), systemIdentifier: identifier)[0].get()
    }

    @Test func `only backups of this cluster in a readable repository are evidence`() throws {
        #expect(try stored(backups: [("full", 1, 1), ("full", 2, 2)]).backups.map(\.label) == ["2"])
        #expect(throws: BastionError.self) { try stored(backups: [], identifier: 5) }
        for code in [1, 3, 99] { #expect(#expect(throws: BastionError.self) { try stored(code: code, backups: []) }?.detail == "why") }
    }

    @Test func `a further repository keeps the interval of its monthly full backups`() throws {
        let monthly = try stored(backups: [("full", 0, 2), ("full", 31, 2), ("full", 59, 2)], key: 2)
        #expect([66, 90, 91].map { monthly.dueType(now: $0 * 86_400) } == [.diff, .diff, .full])
        #expect(try stored(backups: [("full", 0, 2), ("full", 7, 2)], key: 2).dueType(now: 14 * 86_400) == .full)
    }

    @Test func `a daily schedule takes a full backup every seventh day`() throws {
        let week = try stored(backups: [("full", 10, 2), ("diff", 11, 2)])
        #expect([16, 16.99, 17].map { week.dueType(now: $0 * 86_400) } == [.diff, .full, .full])
        #expect(try stored(code: 2, backups: []).dueType(now: 0) == .full)
        #expect([11.9, 12].map { week.backup(inPeriodOf: 86_400, now: $0 * 86_400)?.label } == ["11", nil])
    }
}
