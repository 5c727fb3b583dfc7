import Testing

@testable import PostgresControl

/// AG27: when a failure of `pg_upgrade` is put down to the target's minor release.
struct MinorReleaseTests {
    private func advice(_ source: String, _ target: String) -> String? {
        MinorRelease.advice(source: "postgres (PostgreSQL) \(source)\n", target: "postgres (PostgreSQL) \(target)\n")
    }

    @Test func `AG27 the advice names both releases and the step to take`() {
        let expected: String = """
            the likely cause is that PostgreSQL 18.6 was released before 15.20; \
            install the latest minor release of PostgreSQL 18 on every data node and try again
            """
        #expect(advice("15.20 (Debian 15.20-0+deb12u1)", "18.6") == expected)
    }

    @Test func `AG27 a target is blamed exactly if it was released on an earlier day than the source`() {
        let days: [[String]] = [
            ["13.9", "14.6", "15.1"], ["13.18", "14.15", "15.10", "16.6", "17.2"], ["14.22", "15.17", "16.13", "17.9", "18.3"],
            ["14.23", "15.18", "16.14", "17.10", "18.4"], ["14.24", "15.19", "16.15", "17.11", "18.6"],
        ]
        let releases: [(name: String, day: Int)] = days.enumerated().flatMap { day, names in names.map { ($0, day) } }
        for source in releases {
            for target in releases where target.name.prefix(2) > source.name.prefix(2) {
                #expect((advice(source.name, target.name) != nil) == (target.day < source.day), "\(source.name) to \(target.name)")
            }
        }
    }

    @Test func `AG27 a first release is older only than the minor releases after it`() {
        #expect(advice("17.6", "18.0") == nil)
        #expect(advice("17.7", "18.0") != nil)
    }

    @Test(arguments: ["18beta1", "18rc1 (Debian 18~rc1-1.pgdg12+1)", "99.0", ""])
    func `AG27 a release whose day is unknown is not blamed`(target: String) {
        #expect(advice("15.20", target) == nil)
    }
}
