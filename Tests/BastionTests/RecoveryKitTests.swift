import ClusterModel
import ConfigFiles
import Operations
import Testing

@testable import Backups

/// The decisions about the recovery kit. Tests/Recovery/test_recovery_kit.py saves one and restores from it.
@Suite struct RecoveryKitTests {
    private static let lines: String = "[global]\nrepo1-path=/store/data\nrepo1-cipher-pass=HUSH-pass\n"

    private func kit(_ text: String = lines) -> RecoveryKit {
        RecoveryKit(
            cluster: "main", locations: ["/store/state"], backupKey: "AGE-SECRET-KEY-1HUSH",
            pgbackrestFiles: [RecoveryKit.Entry(name: "pgbackrest.conf", text: text)])
    }

    private func plan(_ options: JSONValue, text: String = lines, known: BackupKey?) async throws -> KitPlan {
        try await KitPlan(
            input: try JSONText.decode(BackupSetupInput.self, from: options),
            site: try ConfigurationFile.parse(text: "node: {name: node1, address: 10.0.1.1}").configuration,
            configuration: PgBackRestConfiguration(stanza: "main", lines: text.split(separator: "\n").map(String.init)), known: known)
    }

    @Test func `a setup without a kit is refused unless the saved one is up to date`() async throws {
        let repeated = try await plan([:], known: kit().key)
        #expect(repeated.saving == nil && repeated.warning == nil && repeated.locations == ["/store/state"])
        for (text, known) in [(Self.lines, nil), (Self.lines + "process-max=4\n", kit().key)] {
            let error = await #expect(throws: BastionError.self) { try await plan([:], text: text, known: known) }
            #expect(error?.code == .preconditionFailed && error?.message.contains("passphrase") == true)
        }
    }

    @Test func `an operator who keeps the passphrase gets a warning and no key`() async throws {
        let own = try await plan(["passphrase_file": "/root/passphrase"], known: nil)
        #expect(own.key == nil && own.warning != nil)
    }

    @Test func `a kit needs an off-site location`() async {
        let error = await #expect(throws: BastionError.self) { try await plan(["kit": "vault:main.kit"], known: nil) }
        #expect(error?.code == .usage)
    }

    @Test func `the digest is the same on every node`() {
        #expect(kit(Self.lines + "[main]\npg1-path=/data\n").digest == kit().digest)
        #expect(kit(Self.lines.replacing("HUSH-pass", with: "other")).digest != kit().digest)
    }

    @Test func `a kit is compared with a backup, except for secrets and the options of one node`() {
        let archived: String = Self.lines.replacing("HUSH-pass", with: "!redacted") + "[main]\npg1-path=/data\n"
        #expect(kit().pgBackRestDifferences(from: ["pgbackrest.conf": archived]).isEmpty && kit().pgBackRestDifferences(from: [:]).isEmpty)
        #expect(kit().pgBackRestDifferences(from: ["pgbackrest.conf": archived.replacing("/store", with: "/new")]) == ["repo1-path"])
    }

    @Test func `a damaged or newer kit is refused without quoting it`() throws {
        let text = String(decoding: try JSONText.encode(kit()), as: UTF8.self)
        #expect(try RecoveryKit.parsed(text).key == kit().key)
        for wrong in [String(text.dropLast(9)), text.replacing(#""format_version":1"#, with: #""format_version":2"#)] {
            let error = #expect(throws: BastionError.self) { try RecoveryKit.parsed(wrong) }
            #expect(error?.code == .invalidData && error?.oneLine.contains("HUSH") == false)
        }
    }

    @Test(arguments: [
        ("root@node2:kit", "member"), ("[::1]:kit", "member"), ("/store/data/kit", "beside the backups"),
        ("192.0.2.9:/srv/state/kit", "beside the backups"), ("/dev/shm/kit", "does not outlive"), ("/kit", "same volume"),
    ])
    func `a kit is kept neither in the cluster nor beside the backups`(place: String, reason: String) throws {
        let found = try KitDestination(parsing: place)
            .localReason(members: ["node2"], volumes: ["/"], stores: ["/store/data", "backup@192.0.2.9:/srv/state"])
        #expect(found?.contains(reason) == true)
    }

    @Test func `temporary S3 credentials stay out of a kit`() {
        var variables = ["HOME": "/nonexistent", "AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "HUSH"]
        #expect(StoreCredentials.collect(for: ["s3://bucket/state"], rcloneConfiguration: nil) { variables[$0] }.variables.count == 2)
        #expect(StoreCredentials.collect(for: ["/store/state"], rcloneConfiguration: nil) { variables[$0] }.variables.isEmpty)
        variables["AWS_SESSION_TOKEN"] = "HUSH"
        #expect(StoreCredentials.collect(for: ["s3://bucket/state"], rcloneConfiguration: nil) { variables[$0] }.variables.isEmpty)
    }

    @Test func `other recipients never displace the backup key`() {
        var settings = NodeConfiguration.Backup()
        settings.keyFile = "/etc/pgbastion/backup.key"
        #expect(settings.recipients(replacingConfigured: ["age1other"]) == ["age1other", "/etc/pgbastion/backup.key"])
        #expect(settings.identityFile == settings.keyFile)
    }
}
