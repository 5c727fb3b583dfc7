import ClusterModel
import Host
import PostgresTestKit
import Testing

@testable import PostgresControl

/// The files of a server on its way back to Patroni, without a server.
@Suite struct PatroniFilesTests {
    private static let names: String = "synchronous_standby_names"

    private func input(in directory: TestDirectory) -> PostgresSettingsInput {
        PostgresSettingsInput(
            binDirectory: "/bin", dataDirectory: directory.file("data"), stateDirectory: directory.file("state"),
            socketDirectory: directory.path, port: 5432, listenAddresses: [], logFile: directory.file("log"))
    }

    @Test(arguments: [false, true], [false, true])
    func `held standby names count in spite of Patroni's only if asked, and leave no trace`(overrides: Bool, isRewritten: Bool) throws {
        let directory = TestDirectory("pgb-patroni")
        defer { directory.remove() }
        let (main, auto) = (directory.file("data/postgresql.conf"), directory.file("data/postgresql.auto.conf"))
        let (base, include) = (directory.file("data/postgresql.base.conf"), "include 'postgresql.base.conf'\n")
        try DurableFiles.makeDirectory(directory.file("data"))
        for (file, text) in [(main, include), (auto, "work_mem = '9MB'\n"), (base, "port = 5432\n")] {
            try DurableFiles.write(text, to: file, lasting: false)
        }
        func inForce() -> String? { [auto, main].compactMap { PatroniFiles.settings(named: [Self.names], in: $0)?[Self.names] }.first }
        let files = PatroniFiles(input: input(in: directory), configFile: main, savedDirectory: directory.file("saved"))
        let held: String = "ANY 2 (\"a\", \"b\")"

        for _ in 0..<2 { try files.restoreOriginals(holding: held, overridesPatroni: overrides) }
        #expect(try files.holdsStandbyNames && inForce() == held)
        try DurableFiles.write(include + "\(Self.names) = 'a'\n", to: main, lasting: false)
        #expect(inForce() == (overrides ? held : "a"))
        // As ALTER SYSTEM does.
        if overrides, isRewritten { try DurableFiles.write("work_mem = '9MB'\n\(Self.names) = '\(held)'\n", to: auto, lasting: false) }
        try files.deleteOverride()
        #expect(try files.holdsStandbyNames && inForce() == "a")
        try files.releaseStandbyNames()
        #expect(try Files.read(auto) == "work_mem = '9MB'\n")
        #expect(try Files.read(base) == "port = 5432\n")
    }

    @Test func `a major upgrade is refused until the migration is finished`() throws {
        let directory = TestDirectory("pgb-patroni")
        defer { directory.remove() }
        let migration: String = directory.file("state/" + PatroniFiles.migrationDirectoryName)
        for path in [directory.file("data"), directory.file("state"), migration + ".finished-1"] { try DurableFiles.makeDirectory(path) }
        #expect(try UpgradeChecker.fileProblem(to: 18, input: input(in: directory)) == nil)
        try DurableFiles.makeDirectory(migration)
        #expect(try UpgradeChecker.fileProblem(to: 18, input: input(in: directory))?.contains("migration from Patroni") == true)
    }
}
