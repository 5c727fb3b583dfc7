import ClusterModel
import Glibc
import Host
import PostgresTestKit
import Testing

@testable import PostgresControl

struct StandaloneSettingsTests {
    private static let mark: String = "# pgbastion: keep this line last"

    private func input(in directory: TestDirectory) throws -> PostgresSettingsInput {
        let input = PostgresSettingsInput(
            binDirectory: "/bin", dataDirectory: directory.file("data"), stateDirectory: directory.file("state"), socketDirectory: "/run",
            port: 5432, listenAddresses: [], logFile: "/log")
        for path in [input.dataDirectory, input.ownDirectory] { try DurableFiles.makeDirectory(path) }
        try DurableFiles.write("15\n", to: input.dataDirectory + "/PG_VERSION", mode: 0o640, lasting: false)
        try DurableFiles.write("pgbastion.settings = '1'\n", to: input.settingsFile, lasting: false)
        return input
    }

    @Test func `a backup gets no secret, no archiving, no file of this machine and no other node`() {
        let left: [String] = [
            "archive_command", "archive_library", "archive_mode", "restore_command", "recovery_end_command", "ssl_passphrase_command",
            "app.signing", "pgbastion.restore_command", "primary_conninfo", "primary_slot_name", "synchronous_standby_names",
            "synchronized_standby_slots", "sync_replication_slots", "ssl", "ssl_key_file", "log_directory", "recovery_min_apply_delay",
            "recovery_target_timeline",
        ]
        let kept: [String] = ["max_active_replication_origins = '30'", "shared_preload_libraries = 'citus'"]
        let file: String = (["# Written by pgbastion"] + left.map { "\($0) = 'secret'" } + kept).joined(separator: "\n")
        let text: String = StandaloneSettings.text(settingsFile: file, sizes: ["max_connections": 300, "wal_level": 2])
        #expect(
            text.split(separator: "\n").filter { !$0.hasPrefix("#") } == [
                "max_active_replication_origins = '30'", "max_connections = '300'", "primary_conninfo = ''", "primary_slot_name = ''",
                "shared_preload_libraries = 'citus'", "synchronous_standby_names = ''", "wal_level = 'logical'",
            ])
    }

    @Test func `sizes are the larger of the running and the next value`() throws {
        let directory = TestDirectory("pgb-standalone")
        defer { directory.remove() }
        let input: PostgresSettingsInput = try input(in: directory)
        let layout = ConfigurationLayout(input, major: 15)
        let settings = StandaloneSettings(input: input, layout: layout)
        func value(_ name: String) throws -> String? { SettingsText(try Files.read(input.standaloneFile) ?? "").value(of: name) }
        try DurableFiles.write("port = 1\r\nmax_wal_senders = 40\r\n", to: layout.configFile, lasting: false)
        let started: String = #"/bin/postgres "-c" "max_connections=300" "-c" "max_worker_processes=8""#
        try DurableFiles.write(started + "\n", to: input.dataDirectory + "/postmaster.opts", lasting: false)
        try CommandLineFile.write(["max_connections": "200", "max_worker_processes": "16"], input)

        try settings.updateOrDelete()
        #expect(try ["max_connections", "max_worker_processes", "max_wal_senders"].map(value) == ["300", "16", "40"])
        #expect(LocalConfiguration.mode(of: input.standaloneFile) == 0o640)
        try settings.updateOrDelete(startArguments: ["-c", "max_connections=200"])
        #expect(try value("max_connections") == "200")

        // Stale values are worse than none.
        try DurableFiles.write("damaged", to: input.adoptedFile, lasting: false)
        try settings.updateOrDelete()
        #expect(!Files.exists(input.standaloneFile))
    }

    @Test(arguments: ["work_mem = 1MB\n", "work_mem = 1MB\r\nport = 1\r\n"])
    func `the line of version 1.1.0 is replaced by lines that it removes again`(own: String) throws {
        let directory = TestDirectory("pgb-standalone")
        defer { directory.remove() }
        let input: PostgresSettingsInput = try input(in: directory)
        let places: [(config: String, standalone: String)] = [
            (input.dataDirectory + "/postgresql.conf", "pgbastion.standalone.conf"),
            (directory.file("postgresql.conf"), input.standaloneFile),
        ]
        for (config, standalone) in places {
            try DurableFiles.write(own + "include '/elsewhere/pgbastion.conf' \(Self.mark)\n", to: config, lasting: false)
            for _ in 0..<2 { try IncludeLines(input: input, configFile: config).write() }
            let lines: [String] = [standalone, input.settingsFile].map { "include_if_exists '\($0)' \(Self.mark)\n" }
            #expect(try Files.read(config) == own + lines.joined())
        }
    }

    @Test func `an unset parameter leaves the file, and a lost settings file changes nothing on the server`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1") { nodes in
                let node = nodes[0]
                try await node.bootstrap()
                try await node.perform(.applySettings(node.settings(parameters: ["work_mem": "9MB", "temp_buffers": "9MB"])))
                #expect(try Files.read(node.input.standaloneFile)?.contains("temp_buffers = '9MB'") == true)
                try await node.perform(.applySettings(node.settings(parameters: ["work_mem": "9MB"])))
                #expect(node.server.query("SHOW temp_buffers") == "8MB")

                let settings: String = try Files.read(node.input.settingsFile) ?? ""
                try DurableFiles.remove(node.input.settingsFile)
                try await node.perform(.ensureSlots(keep: [], drop: []))
                #expect(node.server.query("SELECT count(*) FROM pg_file_settings WHERE applied") == "0")
                #expect(node.server.query("SHOW pgbastion.member") == node.settings().applicationName)

                // A file that somebody else owns may keep the line of version 1.1.0, but needs one.
                try DurableFiles.write(settings, to: node.input.settingsFile)
                let folder: String = node.input.stateDirectory + "/etc"
                let lines = IncludeLines(input: node.input, configFile: folder + "/postgresql.conf")
                try DurableFiles.makeDirectory(folder)
                defer { chmod(folder, 0o700) }
                for text in ["include '\(node.input.settingsFile)' # pgbastion: keep this line last\n", "port = 1\n"] {
                    chmod(folder, 0o700)
                    try DurableFiles.write(text, to: lines.configFile, mode: 0o400)
                    chmod(folder, 0o500)
                    if text.hasPrefix("include") { try lines.write() } else { #expect(throws: BastionError.self) { try lines.write() } }
                    #expect(try Files.read(lines.configFile) == text)
                }
            }
        }
    }
}
