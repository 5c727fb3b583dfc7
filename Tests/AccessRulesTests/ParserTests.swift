import AccessRulesKit
import ClusterModel
import FoundationEssentials
import RaftCore
import Testing

@testable import AccessRules

@Suite struct ParserTests {
    private func written(_ text: String, major: Int = 18, files: [String: String] = [:]) throws -> [String] {
        var context: AuthContext = AuthContext()
        context.major = major
        context.read = { files[$0] }
        context.list = { directory in files.keys.filter { $0.hasPrefix(directory + "/") }.map { String($0.dropFirst(directory.count + 1)) }
        }
        return try HBAParser.rules(text: text, path: "/etc/pg_hba.conf", context: context).map(\.written)
    }

    @Test func `a repeated line is no difference, also beside a node that reports one digest`() {
        func facts(_ hba: [String], isOld: Bool = false) -> AccessFacts {
            let lines = RuleLines(hba: hba, ident: [])
            var facts = AccessFacts(rulesDigest: lines.digest)
            if !isOld { facts.distinctRulesDigest = lines.withoutDuplicates.digest }
            return facts
        }
        let repeated: AccessFacts = facts(["a", "b", "a"])
        for same in [facts(["a", "b"]), facts(["a", "b", "b"]), facts(["a", "b"], isOld: true), facts(["a", "b", "a"], isOld: true)] {
            #expect(!repeated.hasOtherRules(than: same) && !same.hasOtherRules(than: repeated))
        }
        for other in [facts(["b", "a"]), facts(["a"]), facts(["b", "a"], isOld: true)] { #expect(repeated.hasOtherRules(than: other)) }
    }

    @Test func `a no-break space is named`() {
        let error = #expect(throws: BastionError.self) { try written("host\u{A0}all all all md5") }
        #expect(error?.message.contains("no-break space") == true)
    }

    @Test func `RADIUS ends with version 18`() throws {
        let rule: String = "host all all all radius radiusservers=a radiussecrets=b"
        #expect(try written(rule, major: 18).count == 1)
        let error = #expect(throws: BastionError.self) { try written(rule, major: 19) }
        #expect(error?.message.contains("invalid authentication method") == true)
    }

    @Test(arguments: [
        ("\u{FEFF}host all all all md5\r\n", "host all all all md5"),
        ("host \"all\" a\"b c\"d,  +g all trust # x", #"host "all" "ab cd",+"g" all trust"#),
        ("host all \"a\"\"b#\" \\\n 10.1.2.3 \\\r\n 255.255.0.0 md5", #"host all "a""b#" 10.1.0.0/16 md5"#),
        ("host samegroup all 10.0.0.1 255.0.255.0 md5", "host samerole all 10.0.0.0 255.0.255.0 md5"),
        ("host all all 010.1/32 md5", "host all all 8.0.0.1/32 md5"),
        ("host all all FE80:0::1%eth0/64 md5", "host all all fe80::/64 md5"),
        ("host all all \"samenet\" md5", #"host all all "samenet" md5"#),
        ("local all all ident map=\"a b\"", #"local all all ident map="a b""#),
        ("# a comment goes on \\\nhost all all all trust\nhost all all all reject", "host all all all reject"),
    ])
    func `a record is read as PostgreSQL reads it, and written so that it reads back`(text: String, rule: String) throws {
        #expect(try written(text) == [rule])
        #expect(try written(rule) == [rule])
    }

    @Test(arguments: [
        ("hots all all all md5", "invalid connection type \"hots\""), ("host all", "end-of-line before role specification"),
        ("host all all 10.0.0.0/33 md5", "invalid CIDR mask"), ("host all all db/24 md5", "both host name and CIDR mask"),
        ("host all all 10.0.0.1 md5", "invalid IP mask"), ("host all all ::1 255.0.0.0 md5", "do not match"),
        ("host all all all md6", "invalid authentication method"), ("host all all all cert", "only supported on hostssl"),
        ("host all all all md5,trust", "multiple values"), ("host all all all md5 map=x", "is not valid for"),
        ("host all all all ldap hunter2", "name=value"), ("host all all all ldapbindpasswd=hunter2", "invalid authentication method"),
        ("host @missing all all md5", "could not open file \"/etc/missing\""), ("include pg_hba.conf", "maximum nesting depth"),
    ])
    func `an error names its line and reveals no password`(text: String, message: String) {
        let error: BastionError? = #expect(throws: BastionError.self) { try written("\n" + text, files: ["/etc/pg_hba.conf": "\n" + text]) }
        #expect(error?.message.hasPrefix("line 2 of \"/etc/pg_hba.conf\"") == true && error?.message.contains(message) == true)
        #expect(error?.description.contains("hunter2") == false)
    }

    @Test func `name lists work in every version, and include directives and regular expressions from 16 on`() throws {
        let files: [String: String] = [
            "/etc/admins": "alice # first\nbob, @more\n", "/etc/more": "+staff", "/etc/d/b.conf": "host b all all md5",
            "/etc/d/a.conf": "host a all all md5", "/etc/d/c.txt": "nonsense", "/etc/d/.e.conf": "nonsense",
        ]
        #expect(try written("host all @admins all md5", major: 14, files: files) == [#"host all "alice","bob",+"staff" all md5"#])
        #expect(try written("include_dir d\ninclude_if_exists no", files: files) == [#"host "a" all all md5"#, #"host "b" all all md5"#])
        #expect(throws: BastionError.self) { try written("include_dir d", major: 15, files: files) }
        var context: AuthContext = AuthContext()
        context.major = 15
        #expect(try HBAParser.rules(text: "host all /^a all md5", path: "", context: context).first?.scope.users == [.literal("/^a")])
    }

    @Test func `pg_ident has three single fields`() throws {
        let mappings: [IdentMapping] = try IdentMapping.all(text: #"m "/^(.*)@x$" \1"#, path: "", context: AuthContext())
        #expect(mappings == [IdentMapping(map: "m", systemUser: "/^(.*)@x$", databaseUser: "\\1")])
        #expect(throws: BastionError.self) { try IdentMapping.all(text: "m alice", path: "", context: AuthContext()) }
        #expect(throws: BastionError.self) { try IdentMapping.all(text: "m a,b c", path: "", context: AuthContext()) }
    }

    @Test(arguments: [
        ("^app_\\d{2,3}$", "app_12", "app_1234"), ("(?i)^(ro|rw)_[[:alpha:]]+$", "RO_x", "ro_1"), ("adm", "sysadmin", "ad"),
        ("^(?!pg_).*[^a-c]$", "shop", "pg_x"), ("\\mdb\\M", "a-db", "adb"), ("^[]a-]+$", "]-a", "b"), ("^(a*)*b{x$", "aab{x", "aaaaaaaaa"),
    ])
    func `regular expressions match as PostgreSQL's do`(pattern: String, matching: String, other: String) {
        #expect(NamePattern(pattern).matches(Array(matching.utf8)) == true)
        #expect(NamePattern(pattern).matches(Array(other.utf8)) == false)
    }

    @Test func `addresses are parsed strictly, and IPv4-mapped ones become IPv4`() throws {
        #expect(
            ["::ffff:10.0.0.1", "2001:DB8:0:0:1:0:0:0", "::"].map { IPHost($0)?.description } == ["10.0.0.1", "2001:db8:0:0:1::", "::"])
        #expect(["", "1.2.3", "1.2.3.256", "01.2.3.4", "+1.2.3.4", "1::2::3", "1:2:3:4:5:6:7:8:9", ":1"].allSatisfy { IPHost($0) == nil })
        let network: IPNetwork = try #require(IPNetwork("10.0.8.0/23"))
        #expect(["10.0.9.255", "10.0.10.0", "::1"].compactMap { IPHost($0) }.map(network.contains) == [true, false, false])
        #expect(IPNetwork("10.0.0.0/33") == nil && IPNetwork("10.0.0.0/") == nil && IPNetwork("::1")?.description == "::1/128")
    }

    @Test(arguments: [
        "ldapbindpasswd=hunter2", "ldapbindpasswd=\"a hunter2\"\" b\"", "\"ldapbindpasswd=a hunter2\"", "ldapbindpasswd=a\\\nhunter2",
    ])
    func `passwords in options are redacted, and the result parses and has the same mark`(option: String) throws {
        let text: AccessText = AccessText(hba: "host all all all ldap \(option) ldapserver=x # token=hunter2\n", ident: "")
        #expect(!text.redacted.hba.contains("hunter2") && text.redacted.redacted == text.redacted)
        #expect(text.redacted.mark(version: 3) == text.mark(version: 3))
        let lines: RuleLines = try text.redacted.lines(hbaPath: "", identPath: "", context: AuthContext())
        #expect(
            lines.isRedacted && lines.hba.first?.replacing("\"", with: "") == "host all all all ldap ldapbindpasswd=!redacted ldapserver=x")
        let access: ServerAccess = try ServerAccess(text: text.hba, tls: .off)
        #expect(!String(decoding: try JSONEncoder().encode(access), as: UTF8.self).contains("hunter2"))
    }

    @Test func `damaged files are refused or read back as the same rules`() throws {
        var random: SeededGenerator = SeededGenerator(seed: 1)
        var generator: RuleGenerator = RuleGenerator(seed: 1, addresses: ["all", "10.0.0.0/8", "::1/128", "10.0.0.0 255.0.0.0", ".x"])
        let alphabet: [UInt8] = Array("\"\\,#@/+=:.([{*|) \n\r\t\0é09".utf8)
        var accepted: Int = 0
        for _ in 0..<3000 {
            var bytes: [UInt8] = Array(generator.file().utf8)
            for _ in 0..<random.draw(1...3) {
                bytes.insert(alphabet[random.draw(0...alphabet.count - 1)], at: random.draw(0...bytes.count))
            }
            let text: String = String(decoding: bytes, as: UTF8.self)
            _ = NamePattern(String(decoding: (0..<8).map { _ in alphabet[random.draw(0...alphabet.count - 1)] }, as: UTF8.self)).matches([
                48
            ])
            let rules: [String]
            do { rules = try written(text) } catch { continue }
            accepted += 1
            #expect(try written(rules.joined(separator: "\n")) == rules, "\(text.debugDescription)")
            let canonical: [String] = try AuthFile(text: text, path: "", context: AuthContext()).canonicalLines
            #expect(try written(canonical.joined(separator: "\n")) == rules, "\(text.debugDescription)")
        }
        #expect(accepted > 100)
    }
}
