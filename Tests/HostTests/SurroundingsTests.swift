import Glibc
import Host
import Testing

@Suite struct SurroundingsTests {
    @Test func `temporary files avoid a directory that is missing or takes no file`() throws {
        let usable: String = try DurableFiles.makeTemporaryDirectory(named: "place-test")
        defer { rmdir(usable) }
        #expect(TemporaryPlace.choose(among: ["/nonexistent", "/proc", usable, "/tmp"], bytes: 1) == usable)
        #expect(TemporaryPlace.choose(among: ["/nonexistent", usable], bytes: .max) == usable, "the one with the most room")
        #expect(TemporaryPlace.choose(among: ["/nonexistent", "/proc"]) == "/nonexistent")
        #expect(Files.names(in: usable).isEmpty)
    }

    @Test func `PostgreSQL's variables are removed, and those of pgbastion and pgBackRest stay`() async {
        await #expect(processExitsWith: .success) {
            let kept: [String] = ["PGBASTION_TOKEN", "PGBACKREST_STANZA", "AWS_REGION"]
            let names: [String] = ["PGPASSWORD", "PGSERVICE", "PGDATA", "PG_COLOR"] + kept
            for name in names { setenv(name, "x", 1) }
            PostgresVariables.removeFromEnvironment()
            #expect(names.filter { ExternalTool.variable($0) != nil } == kept)
        }
    }
}
