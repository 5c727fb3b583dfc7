import ClusterModel
import Glibc
import Host
import PostgresTestKit
import Testing

@testable import PostgresControl

/// What archive recovery reads from files and programs, without a server.
@Suite struct RecoveryInputTests {
    /// Stand-ins that fail like the tools. Status 1 lets recovery end, 255 aborts it.
    @Test(arguments: [
        ("pgbackrest archive-get", 1, "", 1), ("pgbackrest archive-get", 103, "No such file or directory", 255),
        ("pgbackrest archive-get", 1, "WARN: repo1: [FileOpenError] unable to open", 255),
        ("wal-g wal-fetch", 74, "", 1), ("wal-g wal-fetch", 1, "", 255),
        ("barman-wal-restore", 1, "WAL file not found in server", 1), ("barman-wal-restore", 1, "Unknown server", 255),
        ("barman-cloud-wal-restore", 1, "", 1), ("barman-cloud-wal-restore", 2, "", 255),
        ("custom", 1, "", 1), ("custom", 23, "No such file or directory", 1), ("custom", 0, "", 1),
        ("custom", 1, "Permission denied", 255), ("custom", 0, "Permission denied", 255), ("custom", 1, "unexpected end of file", 255),
        ("custom", 42, "", 255), ("custom", 127, "not found", 255),
    ])
    func `an archive error is told apart from a missing file`(command: String, status: Int, message: String, expected: Int) async throws {
        let directory = TestDirectory("pgb-fetch")
        defer { directory.remove() }
        try DurableFiles.write("echo '\(message)' >&2; exit \(status)\n", to: directory.file("tool"), lasting: false)
        let script = FetchScript(
            restoreCommand: "sh tool \(command) '%f' \"%p\"", segmentBytes: 16 << 20, major: 15, binDirectory: "/",
            allowsNewTablespaces: true)
        let archive = try WALArchive(script: script, workDirectory: directory.path, dataDirectory: directory.path, environment: [:])
        let call = ArchiveCommand.expanded(archive.command, path: "copy", file: "00000002.history")
        let result = try await ProgramRunner(binDirectory: "/bin", workingDirectory: directory.path).run("sh", ["-c", call + "; echo $?"])
        #expect(result.value == "\(expected)")
        if expected == 255 {
            let error = #expect(throws: BastionError.self) { try archive.checkErrors() }
            #expect(error?.detail?.hasSuffix(message) == true)
        }
    }

    @Test func `recovery sees placeholders only below a real history file`() async throws {
        let directory = TestDirectory("pgb-timelines")
        defer { directory.remove() }
        for name in ["archive", "pg_wal"] { try DurableFiles.makeDirectory(directory.file(name)) }
        func name(_ number: UInt32) -> String { TimelineHistoryFile.name(TimelineID(number)) }
        for number: UInt32 in [3, 4, 5, 20] {
            try DurableFiles.write(TimelineHistoryFile.reservation, to: directory.file("archive/" + name(number)), lasting: false)
        }
        try DurableFiles.write("1\t0/1000000\tfirst\n\n2\t0/2000000\tsecond\n", to: directory.file("archive/" + name(19)), lasting: false)
        let script = FetchScript(
            restoreCommand: "cp archive/%f %p", segmentBytes: 16 << 20, major: 15, binDirectory: "/", allowsNewTablespaces: true)
        let archive = try WALArchive(script: script, workDirectory: directory.path, dataDirectory: directory.path, environment: [:])

        try await archive.bridgeTimelineGaps(after: TimelineID(2))
        #expect(try Files.list(directory.file("pg_wal"))?.sorted() == (3...18).map(name))
        let shell = ProgramRunner(binDirectory: "/bin", workingDirectory: directory.path)
        for (number, isFound): (UInt32, Bool) in [(19, true), (20, false)] {
            let call = ArchiveCommand.expanded(archive.command, path: "copy", file: name(number))
            #expect(try await shell.run("sh", ["-c", call + "; echo $?"]).value == (isFound ? "0" : "1"))
            #expect(Files.exists(directory.file("copy")) == isFound)
        }
    }

    @Test func `only the target of the present restore counts`() throws {
        let directory = TestDirectory("pgb-target")
        defer { directory.remove() }
        let configFile = directory.file("postgresql.conf")
        func settings(auto: String) throws -> RecoverySettings {
            try DurableFiles.write(auto, to: directory.file("postgresql.auto.conf"), lasting: false)
            return try RecoverySettings(restoredDirectory: directory.path, configFile: configFile, fallbackCommand: "managed")
        }
        try DurableFiles.write("recovery_target_name = 'in file'\n", to: configFile)
        try DurableFiles.write("", to: directory.file("backup_label"))
        let command = "restore_command = 'cp ''/a b''/%f %p'\n"
        let unsignalled = try settings(auto: command + "recovery_target_xid = 7\n")
        #expect(unsignalled.targetText == "latest" && unsignalled.restoreCommand == "managed")

        try DurableFiles.write("", to: directory.file("recovery.signal"))
        #expect(try settings(auto: command).restoreCommand == "cp '/a b'/%f %p")
        #expect(try settings(auto: command).targetText == "latest")
        #expect(try settings(auto: "").targetText == "name=in file")
        let several = try settings(auto: command + "recovery_target_xid = 7\nrecovery_target_lsn = '0/8'\nrecovery_target_time = ''\n")
        #expect(several.targetText == "lsn=0/8" && several.commandLine.last?.value == "0/8")
        // Edited after the backup.
        #expect(utimes(directory.file("backup_label"), [timeval(), timeval()]) == 0)
        #expect(try settings(auto: command).targetText == "name=in file")
    }

    @Test func `pgBackRest restores only the links that its command asks for`() throws {
        let preset = try #require(CopyMethod.preset("pgbackrest")).command
        #expect(CopyTool.linkOptions(for: preset) == ["--no-link-all", "--reset-link-map"])
        #expect(CopyTool.linkOptions(for: ["/opt/pgbackrest", "restore", "--link-map=pg_wal=/wal"]) == ["--no-link-all"])
        #expect(CopyTool.linkOptions(for: preset + ["--link-all"]) == ["--reset-link-map"])
        #expect(CopyTool.linkOptions(for: preset + ["--no-link-all", "--reset-link-map"]).isEmpty)
        #expect(CopyTool.linkOptions(for: ["/opt/own", "restore"]).isEmpty)
    }

    @Test func `replication origins have a limit of their own from version 18 on`() {
        #expect(PostgresVersion(major: 17).replicationStateLimits == ["max_replication_slots"])
        #expect(PostgresVersion(major: 18).replicationStateLimits == ["max_replication_slots", "max_active_replication_origins"])
    }

    @Test func `backup tools inherit their variables, but not those of libpq or pgbastion`() {
        let names = ["WALG_S3_PREFIX", "PGBACKREST_REPO1_PATH", "PGPASSWORD", "PGBASTION_TOKEN", "NOTIFY_SOCKET", "LC_ALL", "a;b"]
        let inherited = ServerEnvironment.inherited(from: Dictionary(uniqueKeysWithValues: names.map { ($0, "x") }))
        #expect(inherited.keys.sorted() == ["HOME", "LOGNAME", "PGBACKREST_REPO1_PATH", "USER", "WALG_S3_PREFIX"])
    }

    @Test func `a program is run by its path, whatever PATH has under its name`() async throws {
        let directory = TestDirectory("pgb-path")
        defer { directory.remove() }
        try DurableFiles.link(directory.file("sync"), to: "/bin/sh")
        let runner = ProgramRunner(binDirectory: directory.path, environment: ["PATH": "/usr/bin:/bin"])
        #expect(try await runner.run("sync", ["-c", "echo own"]).value == "own")
    }

    @Test func `an operator's directories beside the data directory are not taken for ours`() throws {
        let directory = TestDirectory("pgb-beside")
        defer { directory.remove() }
        let ours = ["data.pgbastion-init", "data.clone-0a1b2c3d", "data.quarantine-20260102T030405Z-2"]
        for name in ours + ["data.init", "data.initial", "data.made", "data.clone-for-audit", "data.quarantine-notes"] {
            try DurableFiles.makeDirectory(directory.file(name))
        }
        let place = DataPlace(directory.file("data"))
        #expect(try (place.unfinishedCopies() + place.quarantined()).map(Paths.name(of:)) == ours)
    }
}
