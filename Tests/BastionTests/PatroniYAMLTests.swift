import ClusterModel
import ConfigFiles
import Testing

@testable import PatroniMigration

/// `patroni.yml` is read as PyYAML reads it.
@Suite struct PatroniYAMLTests {
    private func parse(_ text: String) throws(BastionError) -> JSONValue {
        try PatroniConfiguration.parse(Array(text.utf8), file: "patroni.yml")
    }

    @Test(arguments: [
        ("name: &n a\nscope: *n", "{name: a, scope: a}"),
        ("tags: {a: &l [1, 2], b: *l, &k c: 3, d: *k}", "{tags: {a: [1, 2], b: [1, 2], c: 3, d: c}}"),
        ("base: &b {x: 1, y: 1}\ntags: {y: 2, <<: *b}", "{tags: {x: 1, y: 2}}"),
        ("t: [&a {x: 1}, &b {x: 2, y: 2}]\ntags: {<<: [*a, *b]}", "{tags: {x: 1, y: 2}}"),
        ("t: [&a {x: 1}, &b {x: 2}]\ntags: {<<: *a, <<: *b}", "{tags: {x: 2}}"),
        ("t: [&a {x: 1}, &b {<<: *a, y: 2}]\ntags: {<<: *b}", "{tags: {x: 1, y: 2}}"),
        ("t: &a {log: {level: INFO, type: json}}\n<<: *a\nlog: {level: ERROR}", "{log: {level: ERROR}}"),
        ("tags: {<<: {x: 1}, '<<': 2}\ncolour: blue", "{tags: {x: 1, '<<': 2}, colour: blue}"),
        ("tags: {x: 1}\ntags: {y: 2}", "{tags: {y: 2}}"),
        ("%YAML 1.1\n---\nname: !!str no", "{name: 'no'}"),
        ("\u{FEFF}x-common: &c\r\n  a: |\r\n    b\r\ntags:\r\n  <<: *c\r\n", "{tags: {a: \"b\\n\"}}"),
    ])
    func `aliases, merge keys and duplicate keys mean what is written out`(text: String, writtenOut: String) throws {
        #expect(try parse(text) == parse(writtenOut))
    }

    @Test func `booleans are those of YAML 1.1 as PyYAML knows them`() throws {
        let expected: [JSONValue] = [.bool(true), .bool(true), .bool(true), .bool(false), .bool(false), "y", "oN", "no", .null]
        #expect(try parse("tags: [yes, On, TRUE, NO, off, y, oN, 'no', Null]")["tags"] == .array(expected))
    }

    @Test(arguments: [
        ("a: *secret", "no anchor"), ("a: &x [*x]", "no anchor"), ("a: {<<: 1}", "merge key"), ("a: {<<: [{b: 1}, 2]}", "merge key"),
        ("a: !!binary aGk=", "tags are not supported"), ("- a", "a list"),
    ])
    func `what cannot be read is refused with the cause`(text: String, cause: String) {
        let error = #expect(throws: BastionError.self) { try parse(text) }
        #expect(error?.code == .invalidConfiguration && error?.detail?.contains(cause) == true)
        #expect(error?.detail?.contains("secret") == false)
    }

    @Test(arguments: [("[*P, *P, *P, *P]", "aliases add more"), ("{<<: [*P, *P], a: *P, b: *P}", "aliases add more"), ("[*P]", "deeper")])
    func `aliases cannot make a document huge or deep`(level: String, cause: String) {
        let lines: [String] = (1...40).map { "a\($0): &a\($0) " + level.replacing("P", with: "a\($0 - 1)") }
        let error = #expect(throws: BastionError.self) { try parse((["a0: &a0 {x: 1}"] + lines).joined(separator: "\n")) }
        #expect(error?.detail?.contains(cause) == true)
    }

    @Test(arguments: ["a: &x 1", "a: {<<: {b: 1}}", "a: 1\na: 2", "a: !!str 1", "%YAML 1.1\n---\na: 1"])
    func `the reader of other files stays strict`(text: String) {
        #expect(throws: ConfigurationErrors.self) { try YAMLDocument.parse(text, file: "pgbastion.yaml") }
    }
}
