import DataCore
import Host
import PostgresTestKit
import Testing

@testable import PostgresControl

/// The lines are those of `pg_upgrade` 18.6.
@Suite struct UpgradeWarningsTests {
    private static let ordinary: [String] = [
        "Checking cluster versions                                     ok",
        "Checking for extension updates                                notice",
        "Your installation contains extensions that should be updated", "with the ALTER EXTENSION command.  The file",
    ]
    private static let unicode: UpgradeWarnings = UpgradeWarnings(
        output: [
            "Checking for objects affected by Unicode update               warning",
            "Your installation contains relations that might be affected by a new version of Unicode.",
            "A list of potentially-affected relations is in the file:", "new/pg_upgrade_output.d/1/unicode_dependent_rels.txt",
        ] + ordinary,
        reports: ["In database: a b", "  (oid=16428) public.People lower", "In database: shop", "  (oid=16439) public.totals"])

    @Test func `AG27 extension updates are no warning`() {
        #expect(UpgradeWarnings(output: Self.ordinary, reports: []).summary == nil)
    }

    @Test func `AG27 a warning names its relations`() {
        let expected: String = """
            pg_upgrade warns: Your installation contains relations that might be affected by a new version of Unicode. \
            Affected: public.People lower in database "a b", public.totals in database "shop"
            """
        #expect(Self.unicode.summary == expected)
    }

    @Test func `AG27 an unknown warning or notice is passed on`() {
        let output: [String] = ["WARNING:  odd place", "Checking for something new    notice", "It has two", "lines.", "Upgrade Complete"]
        #expect(UpgradeWarnings(output: output, reports: []).summary == "pg_upgrade warns: WARNING:  odd place, It has two lines.")
    }

    @Test func `AG27 the warnings are kept in a file that the replicas get`() throws {
        let directory: TestDirectory = TestDirectory("pgb-warnings")
        defer { directory.remove() }
        let data: String = directory.file("data")
        try DurableFiles.makeDirectory(data)
        #expect(try UpgradeWarnings(dataDirectory: data).summary == nil)
        try Self.unicode.write(dataDirectory: data)
        #expect(try UpgradeWarnings(dataDirectory: data) == Self.unicode)
        #expect(!UpgradeManifest.isLocal(name: UpgradeWarnings.fileName, directory: ""))
    }
}
