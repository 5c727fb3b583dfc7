import ClusterModel
import Host
import PostgresTestKit
import Testing

@testable import PostgresControl

/// Whatever PostgreSQL accepts means the same to pgbastion. PostgreSQL is the reference.
@Suite struct ConfigurationPropertyTests {
    @Test(arguments: 1...40 as ClosedRange<UInt64>)
    func `a written value is read back unchanged`(seed: UInt64) throws {
        let directory = TestDirectory("pgb-value")
        defer { directory.remove() }
        var random = AwkwardText(seed: seed)
        let value = random.text()
        try DurableFiles.write("a.b = \(SettingsText.quoted(value))\n", to: directory.file("conf"))
        let read = SettingQuery(binDirectory: TestServer.binDirectory, configFile: directory.file("conf")).value(of: "a.b")
        #expect(read.map { Array($0.utf8) } == Array(value.utf8))
        #expect(try SettingsText(file: directory.file("conf")).value(of: "a.b").map { Array($0.utf8) } == Array(value.utf8))
    }

    @Test(arguments: 1...40 as ClosedRange<UInt64>)
    func `includes, line ends, repeated keys and spellings give PostgreSQL's values`(seed: UInt64) throws {
        let directory = TestDirectory("pgb-tree")
        defer { directory.remove() }
        var random = AwkwardText(seed: seed)
        try random.writeConfiguration(to: directory.file("postgresql.conf"), depth: 2)
        if random.number(below: 3) == 0 { try random.writeConfiguration(to: directory.file("postgresql.auto.conf"), depth: 0) }
        let input = Self.input(in: directory)
        let layout = ConfigurationLayout(input, major: 15)
        let postgres = SettingQuery(binDirectory: input.binDirectory, dataDirectory: directory.path, configFile: layout.configFile)
        let connections = try #require(postgres.value(of: "max_connections"))
        let own = AdoptedConfiguration.settings(nil, own: OperatorSettings.commandLineValues(layout: layout, input: input))
        #expect(own["max_connections"] ?? "100" == connections)
        #expect(own["wal_level"] ?? "replica" == postgres.value(of: "wal_level"))
        #expect(Array(layout.hbaFile.utf8) == postgres.value(of: "hba_file").map { Array($0.utf8) })
    }

    @Test func `an edit of an included file moves the access rules at once`() throws {
        let directory = TestDirectory("pgb-edit")
        defer { directory.remove() }
        let input = Self.input(in: directory)
        try DurableFiles.makeDirectory(directory.file("conf.d"))
        try DurableFiles.write("include_dir 'conf.d'\n", to: directory.file("postgresql.conf"))
        #expect(ConfigurationLayout(input, major: 15).hbaFile == directory.file("pg_hba.conf"))
        // The file is missing, and the one of initdb must not take its place.
        try DurableFiles.write("local all all trust\n", to: directory.file("pg_hba.conf"))
        try DurableFiles.write("hba_file = '/site/hba.conf'\n", to: directory.file("conf.d/site.conf"))
        #expect(ConfigurationLayout(input, major: 15).hbaFile == "/site/hba.conf")
        try DurableFiles.write("hba_file = '/site/other.conf'\nno_such_setting = 1\n", to: directory.file("conf.d/site.conf"))
        #expect(ConfigurationLayout(input, major: 15).hbaFile == "/site/other.conf")
    }

    @Test func `a value that PostgreSQL would read differently is refused`() throws {
        let directory = TestDirectory("pgb-read")
        defer { directory.remove() }
        let input = Self.input(in: directory)
        try DurableFiles.makeDirectory(input.ownDirectory)
        try input.readBack.verify(settings: ["a.b": "it'\u{200C}s \\ \r\n"], input: input)
        #expect(throws: BastionError.self) { try input.readBack.verify(settings: ["a.b": "a\0b"], input: input) }
    }

    @Test func `names and texts reach a running server unchanged`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1") { nodes in
                try await nodes[0].bootstrap()
                let parameters = LocalConnection.parameters(nodes[0].input)
                for seed in 1...40 as ClosedRange<UInt64> {
                    var random = AwkwardText(seed: seed)
                    let (text, option) = (random.text(), random.text().filter { !$0.isNewline && $0 != "\t" })
                    let options = SessionOptions.text(["a.b": option, "standard_conforming_strings": seed % 2 == 0 ? "on" : "off"])
                    let batch = """
                        SELECT \(ServerWorker.literal(text));
                        SELECT (parse_ident(\(ServerWorker.literal(ServerWorker.identifier(text)))))[1];
                        SHOW a.b
                        """
                    let sessions = DatabaseSessions(parameters: parameters.merging(["options": options]) { $1 })
                    let read = try await sessions.run(batch, in: nil, purpose: "ask").map { Array(($0.value ?? "").utf8) }
                    #expect(read == [text, text, option].map { Array($0.utf8) }, "seed \(seed)")
                }
            }
        }
    }

    private static func input(in directory: TestDirectory) -> PostgresSettingsInput {
        PostgresSettingsInput(
            binDirectory: TestServer.binDirectory, dataDirectory: directory.path, stateDirectory: directory.file("state"),
            socketDirectory: directory.path, port: 5432, listenAddresses: [], logFile: directory.file("log"))
    }
}

/// Texts and configuration files full of what quoting gets wrong.
private struct AwkwardText {
    private static let pieces = [
        "'", "\\", "\"", "\u{200C}", "\u{301}", "\r\n", "\n", " ", "\t", "#", "=", "$", "%", "\u{A0}", "\u{2028}", "é", "1",
    ]
    private var state: UInt64

    init(seed: UInt64) { state = seed }

    mutating func number(below limit: Int) -> Int {
        state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
        return Int(state >> 33) % limit
    }

    mutating func text() -> String {
        (0...number(below: 8)).map { _ in
            number(below: 4) > 0 ? pick(Self.pieces) : Unicode.Scalar(UInt32(32 + number(below: 0x10_FFDF))).map(String.init) ?? "x"
        }.joined()
    }

    mutating func writeConfiguration(to file: String, depth: Int) throws {
        let lines = try (0...number(below: 6)).map { _ in try line(beside: file, depth: depth) + pick(["", " # it's", "\t"]) }
        try DurableFiles.write(lines.joined(separator: pick(["\n", "\r\n"])) + pick(["", "\r\n"]), to: file)
    }

    private mutating func line(beside file: String, depth: Int) throws -> String {
        let equals = pick([" = ", "=", " ", "\t=\t"])
        let name = "f\(number(below: 1_000_000))" + text().filter { !$0.utf8.contains(UInt8(ascii: "/")) }
        let directory = Paths.parent(of: file)
        switch number(below: depth > 0 ? 6 : 3) {
        case 0:
            return pick(["max_connections", "MAX_Connections"]) + equals
                + pick(["250", "'300'", "0x12D", "0456", "'3.03e2'", "' 304 '", "+305"])
        case 1: return "wal_level" + equals + pick(["logical", "'LOGICAL'", "hot_standby", "'arch\\151ve'"])
        case 2: return "hba_file" + equals + SettingsText.quoted(pick(["/site/", ""]) + name)
        case 3: return "include_if_exists" + equals + "'missing.conf'"
        case 4:
            try writeConfiguration(to: directory + "/" + name, depth: depth - 1)
            return pick(["include", "INCLUDE"]) + equals + SettingsText.quoted(pick([directory + "/", ""]) + name)
        default:
            try DurableFiles.makeDirectory(directory + "/" + name)
            for inner in ["b.conf", "B.conf", "\u{301}.conf", ".hidden.conf", "c.conf.bak"] where number(below: 2) == 0 {
                try writeConfiguration(to: "\(directory)/\(name)/\(inner)", depth: depth - 1)
            }
            return "include_dir" + equals + SettingsText.quoted(name)
        }
    }

    private mutating func pick(_ choices: [String]) -> String { choices[number(below: choices.count)] }
}
