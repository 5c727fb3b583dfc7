import ClusterModel
import Testing

@testable import ConfigFiles

/// F4: what a backup takes of a configuration file holds no secret.
struct ConfigurationRedactionTests {
    @Test func `a secret in the first line goes behind a byte-order mark as well`() throws {
        #expect(try redacted("\u{FEFF}api: {auth_token: hunter2-hunter2}\n").text == "\u{FEFF}api: {auth_token: \"!redacted\"}\n")
    }

    private func redacted(_ text: String, for purpose: ConfigurationRedaction.Purpose = .backup) throws -> (text: String, paths: [String]) {
        let result = try ConfigurationRedaction.redact(Array(text.utf8), file: "test.yaml", for: purpose)
        return (String(decoding: result.bytes, as: UTF8.self), result.paths)
    }

    @Test func `for encryption only the secret values change, and comments and layout stay`() throws {
        let text = """
            # node one, token s3cret-token in the vault
            api:
              auth_token:   s3cret-token   # rotate in May
              port: 8080
            postgresql:
              connect_dsn: "host=/run/pg user=app password=hunter22 dbname=x"
            backup: { ping_url: 'https://hc.example/uuid-1234' , dir: /b }

            """
        let (clean, paths) = try redacted(text, for: .encryptedBackup)
        #expect(
            clean == """
                # node one, token !redacted in the vault
                api:
                  auth_token:   "!redacted"   # rotate in May
                  port: 8080
                postgresql:
                  connect_dsn: "host=/run/pg user=app password=!redacted dbname=x"
                backup: { ping_url: "!redacted" , dir: /b }

                """)
        #expect(paths == ["api.auth_token", "postgresql.connect_dsn", "backup.ping_url"])
    }

    @Test(arguments: [
        "postgresql://app:hunt%65r22@db:5432/x?sslmode=require&sslpassword=k3y-secret",
        "host=db user=app password='hunt\\'er22' sslpassword=k3y-secret",
        "host=db password = hunter22", "this is = no connection string with hunter22",
    ])
    func `passwords leave every form of a connection string`(dsn: String) throws {
        let quoted = dsn.replacing("'", with: "''")
        let (clean, paths) = try redacted("postgresql:\n  connect_dsn: '\(quoted)'\n")
        #expect(!clean.contains("er22"))
        #expect(!clean.contains("k3y-secret"))
        #expect(paths == ["postgresql.connect_dsn"])
    }

    @Test func `a connection string without a password stays as it is`() throws {
        let text = "postgresql:\n  connect_dsn: host=/run/postgresql user=postgres\n"
        #expect(try redacted(text) == (text, []))
    }

    @Test func `no secret of any secret key survives, in any style of YAML`() throws {
        let keys = ConfigurationKey.all.filter(\.isSecret).map(\.name)
        #expect(keys.count >= 3)
        for style in ["%", "\"%\"", "'%'", "|\n    %\n", ">-\n    %", "\n    %"] {
            for key in keys {
                let secret = key.hasSuffix("_dsn") ? "host=a password=TOPSECRETä7" : "TOPSECRETä7"
                let parts = key.split(separator: ".")
                let text = "ä: \"é\"\n\(parts[0]):\n  \(parts[1]): \(style.replacing("%", with: secret))\n  other: 1 # ö\n"
                let (clean, paths) = try redacted(text, for: .encryptedBackup)
                #expect(try !redacted(text).text.contains("TOPSECRET"))
                #expect(!clean.contains("TOPSECRET"), "\(key) in style \(style)")
                #expect(paths == [key])
                #expect(clean.contains("  other: 1 # ö\n"))
                #expect(try YAMLDocument.parse(clean, file: "x")[String(parts[0])]?["other"]?.text == "1")
            }
        }
    }

    private static let freeText: String = """
        # HUSH1
        node: {name: a, address: 127.0.0.1}  # it's HUSH2
        hooks: {on_start: [/bin/tell, HUSH3], on_stop: /bin/tell, on_reload: /bin/tell -k HUSH4}
        postgresql:
          parameters: {archive_command: "cp %p /wal/%f", app.signing: HUSH5, app.size: 5, work_mem: 8MB}
          local_parameters: {restore_command: "7z e -pHUSH6 %f"}
          clone: {methods: [{name: nas, command: [7z, -pHUSH7], restore_command: "get HUSH8"}]}
        tracing: {endpoint: "https://example.org/HUSH9"}

        """

    @Test func `free text is found by its key, and only encryption keeps it`() throws {
        let (backup, paths) = try redacted(Self.freeText)
        #expect(!backup.contains("HUSH") && !backup.contains("#"))
        for kept in ["cp %p /wal/%f", "on_stop: /bin/tell,", "app.size: 5, work_mem: 8MB", #"[/bin/tell, "!redacted"]"#] {
            #expect(backup.contains(kept), "\(kept) in \(backup)")
        }
        #expect(paths.count == 6 && !paths.contains("hooks.on_stop"))
        let bundle = try redacted(Self.freeText, for: .bundle).text
        #expect(!bundle.contains("HUSH") && bundle.contains(#"archive_command: "cp !redacted""#))
        #expect(try redacted(Self.freeText, for: .encryptedBackup) == (Self.freeText, []))
        #expect(try !redacted("hook: {on_start: [/bin/tell, HUSH]}\n").text.contains("HUSH"), "a misspelled key")
    }

    @Test func `effective values have no free text, but members can compare it`() throws {
        let text = "node: {name: a, address: 127.0.0.1}\nhooks: {on_start: [/bin/tell, HUSH]}\n"
        let both = try [text, text.replacing("HUSH", with: "other")].map {
            try ConfigurationFile.parse(text: $0, tokenFiles: .skip).configuration
        }
        #expect(both[0].description.contains("hooks.on_start: [/bin/tell, !redacted]") && both[0].description == both[1].description)
        #expect(both[0].freeTextDigests != both[1].freeTextDigests)
    }

    @Test func `a runbook loses its commands, parameters and comments`() throws {
        let text = """
            parameters: [{name: a, type: string, default: HUSH1}, {name: b, type: node, default: node1}]
            steps:
              - manual:
                  exec: [curl, HUSH2, "${params.a}"]
                  instructions: | # HUSH3
                    See # 1
              - {run: pgconfig.set, with: {settings: [work_mem=8MB, archive_command=push HUSH4]}}
              - {run: machine.run, with: {command: login HUSH5, "a #b": 1}}

            """
        let clean = String(decoding: try ConfigurationRedaction.redact(runbook: Array(text.utf8), file: "t").bytes, as: UTF8.self)
        #expect(!clean.contains("HUSH"))
        for kept in ["node1", "${params.a}", "See # 1", "work_mem=8MB", "\"a #b\": 1"] { #expect(clean.contains(kept), "\(kept)") }
    }

    @Test func `what cannot be understood is not cleaned but refused`() {
        #expect(throws: ConfigurationErrors.self) { try redacted("api: [\n") }
    }

    @Test func `a file that still lacks its secrets is refused with the place`() {
        let text = "node:\n  name: n1\napi:\n  auth_token: \"!redacted\"\n"
        let error = #expect(throws: ConfigurationErrors.self) { try ConfigurationFile.parse(text: text) }
        #expect(error?.diagnostics.contains { $0.position.line == 4 && $0.message.contains("secret") } == true)
    }
}
