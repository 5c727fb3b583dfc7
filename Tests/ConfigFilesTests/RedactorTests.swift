import ClusterModel
import RaftCore
import Testing

@testable import ConfigFiles

/// Secrets are removed from text, arguments, JSON and YAML, and nothing else is.
struct RedactorTests {
    private func redact(_ text: String, _ secrets: String...) -> String { Redactor(secrets: secrets.map { Secret($0) }).redact(text: text) }

    @Test func `a known secret is found in every encoding, unless it is very short`() {
        let secret = "pa\"ss w/rd\\9"
        #expect(redact("before pa\"ss w/rd\\9 after", secret) == "before !redacted after")
        #expect(redact(#"{"message":"pa\"ss w/rd\\9"}"#, secret) == #"{"message":"!redacted"}"#)
        #expect(redact("http://h/?x=pa%22ss%20w%2Frd%5C9&y=1", secret) == "http://h/?x=!redacted&y=1")
        #expect(redact("abcdefgh abcd", "abcd", "abcdefgh") == "!redacted !redacted")
        #expect(redact("abc in abcdef", "abc") == "abc in abcdef")
    }

    /// The secret is between « and ».
    @Test(arguments: [
        "password=«hunter22» host=x", "PGPASSWORD=«hunter22»\nnext", "password = '«hunt er\\'22»' host=x", "sslpassword=«hunter22»",
        #"{"password": "«hunter22»", "n": 1}"#, #"{"password":«12345»}"#, #"{"m":"password=\"«hunter22»\" x"}"#,
        "Authorization: Bearer «hunter22»", "postgres://app:«hunter22»@db:5432/x", "  auth_token: «hunter22» # note",
        "env AWS_SECRET_ACCESS_KEY=«/a+b/c=» wal-g wal-push %p", "s3://id:«ab/cd»@bucket/x", "curl -u admin:«pw» https://h",
        "sshpass -p «pw» scp %p h:", "x --repo1-cipher-pass «pw» y", #"x "--password=«two words»" y"#, "https://h/?a=1&sig=«abc»&b=2",
        "ALTER ROLE x PASSWORD '«pw»';", "curl -H 'X-Api-Key:«abc»' h", "https://hooks.slack.com/services/«T0/B0/abc»",
        "«AGE-SECRET-KEY-1QQQ»", "«-----BEGIN RSA PRIVATE KEY-----\nabc\n»-----END RSA PRIVATE KEY-----", "PASSWORD=«a,b;c)d» x",
        #"PASSWORD=«'it'\''s'» x"#, "sh -c 'PGPASSWORD=«pw»' x", "repo1-s3-key-secret=«abc»",
    ])
    func `an unknown secret is found by its context`(marked: String) {
        let expected = marked.replacing(/«[^»]*»/, with: Redactor.mark)
        #expect(redact(marked.filter { $0 != "«" && $0 != "»" }) == expected)
        #expect(redact(expected) == expected)
    }

    @Test(arguments: [
        "token=17 lease renewed", #"{"password":null,"auth_token":{"mode":384},"passphrase":""}"#, "auth_token_file: /etc/pgbastion/token",
        "password authentication failed for user \"x\"", "see https://example.org:8443/a@b", "password=", "://", "bearer ", "password='",
        "password_encryption=scram-sha-256", "pg_dump --no-password db", "PGPASSWORD=$(cat /x) psql", "PGPASSWORD=\"$PW\" psql",
        "--key=/etc/ssl/key.pem", "pass1:8300", "pgbackrest --stanza=main archive-push %p", "rsync -u %p backup@host:/wal/%f",
    ])
    func `harmless text is unchanged`(text: String) {
        #expect(redact(text) == text)
    }

    @Test func `a password that is also a common word leaves the rest of the configuration usable`() throws {
        let text = "postgresql:\n  data_dir: /var/lib/postgresql\n  connect_dsn: \"user=postgres password=postgres\"\n"
        let clean = String(decoding: try ConfigurationRedaction.redact(Array(text.utf8), file: "t", for: .backup).bytes, as: UTF8.self)
        #expect(clean == text.replacing("password=postgres", with: "password=!redacted"))
    }

    @Test(arguments: UInt64(0)..<200)
    func `a generated secret survives on no surface, and the text around it does`(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        let middle = String(
            (0..<Int.random(in: 0...24, using: &random)).compactMap { _ in "abcXYZ019+=_-.,;:%*!)]}é".randomElement(using: &random) })
        let secret = "HEAD\(middle)TAIL"
        let names = ["PGPASSWORD", "AWS_SECRET_ACCESS_KEY", "api-key", "app.jwt_secret", "accessToken", "cipher-pass", "secret_key_base"]
        let name = try #require(names.randomElement(using: &random))
        let forms = [
            ["\(name)=\(secret)"], ["--\(name)=\(secret)"], ["--\(name)", secret], ["https://user:\(secret)@host/path"],
            ["https://host/?\(name)=\(secret)&a=1"], ["-H", "Authorization: Basic \(secret)"], ["-u", "user:\(secret)"],
        ]
        let arguments = ["/bin/before"] + (try #require(forms.randomElement(using: &random))) + ["after"]
        let quote = try #require(["", "'", "\""].randomElement(using: &random))
        let command = arguments.map { $0.contains(secret) ? quote + $0 + quote : $0 }.joined(separator: " ")
        let list = JSONValue.array(arguments.map { .string($0) })
        let yaml = "node: {name: a, address: 127.0.0.1}\n# \(command)\nhooks: {on_start: \(list)}\n"
        let file = try ConfigurationRedaction.redact(Array(yaml.utf8), file: "t", for: .backup)
        #expect(file.paths == ["hooks.on_start"])
        #expect(try YAMLDocument.parse(file.bytes, file: "t")["hooks"]?["on_start"]?.elements?.count == arguments.count)
        let surfaces = [
            redact(command), String(decoding: file.bytes, as: UTF8.self),
            "\(Redactor().redact(settings: ["archive_command": command, name: secret]))",
            Redactor().redact(json: ["command": .string(command), "argv": list, name: .string(secret)]).description,
            try ConfigurationFile.parse(text: yaml.replacing("/bin/before", with: "/bin/sh\",\"before"), tokenFiles: .skip).configuration
                .description,
        ]
        for output in surfaces {
            #expect(!output.contains("HEAD") && !output.contains("TAIL"), "\(command)")
        }
        #expect(surfaces[0].contains("before") && surfaces[0].contains("after"), "\(command)")
        #expect(redact(surfaces[0]) == surfaces[0])
    }

    @Test func `a known secret is removed from any sequence of fragments, however malformed`() {
        var random = SeededGenerator(seed: 1)
        let fragments = ["password", "--token", "=", ":", " ", "\"", "'", "\\", "://", "@", "/", "-u", "\n", "é", "Bearer", ",", "KNOWN"]
        for _ in 0..<5_000 {
            let text = (0..<8).compactMap { _ in fragments.randomElement(using: &random) }.joined()
            #expect(!redact(text, "KNOWN").contains("KNOWN"), "\(text)")
        }
    }
}
