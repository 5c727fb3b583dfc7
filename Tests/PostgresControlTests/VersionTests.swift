import ClusterModel
import Testing

@testable import PostgresControl

struct VersionTests {
    private let input: PostgresSettingsInput = PostgresSettingsInput(
        binDirectory: "/bin", dataDirectory: "/data", stateDirectory: "/state", socketDirectory: "/run",
        port: 5432, listenAddresses: ["127.0.0.1"], logFile: "/log")

    @Test(arguments: [(18, "64", "64"), (19, "64", "128"), (19, "200", "200")])
    func `the lock table is at least as large as the version's default`(major: Int, adopted: String, expected: String) {
        let command = PostmasterCommand(
            input: input, version: PostgresVersion(major: major), layout: ConfigurationLayout(input, major: major), control: nil,
            adopted: ["max_locks_per_transaction": adopted])
        #expect(command.value(of: "max_locks_per_transaction") == expected)
    }

    @Test func `an upgrade to 19 says whether the lock table keeps its capacity`() {
        func note(_ old: Int, _ new: Int, to: Int) -> String? {
            UpgradePrograms.note(oldLocks: old, newLocks: new, from: PostgresVersion(major: 17), to: PostgresVersion(major: to))
        }
        #expect(note(256, 256, to: 18) == nil)
        #expect(note(64, 128, to: 19)?.contains("keeps its capacity") == true)
        #expect(note(256, 256, to: 19)?.contains("max_locks_per_transaction=512") == true)
    }

    @Test(arguments: PostgresVersion.supported)
    func `the table is complete for every supported version`(major: Int) {
        let version = PostgresVersion(major: major)
        #expect(version.releaseRound(minor: 1) != nil)
        #expect(version.commandLineDefaults.keys.sorted() == PostgresParameterRules.commandLine.sorted())
        #expect(version.streamSettings["wal_sender_shutdown_timeout"] == (major >= 19 ? "-1" : nil))
    }

    @Test func `an LSN may be padded with zeros`() {
        #expect(WALRecordLine.lastRead("pg_waldump: error: error in WAL record at 0/03000028: invalid record length") == LSN(0x300_0028))
    }
}
