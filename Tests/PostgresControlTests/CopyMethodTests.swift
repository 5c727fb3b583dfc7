import ClusterModel
import FoundationEssentials
import PostgresControl
import PostgresTestKit
import Testing
import Waiting

/// Data directories made by a program of the operator, here a shell that copies what `pg_basebackup` made before.
@Suite(.serialized, .timeLimit(.minutes(2)))
struct CopyMethodTests {
    @Test func `methods that fail, hang or deliver the data of another cluster are reported, and the next one makes the copy`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1", "node-2") { nodes in
                let (primary, replica) = (nodes[0], nodes[1])
                try await primary.bootstrap()
                let archive = Archive(primary)
                archive.makeBackup("-X", "stream")
                archive.makeForeign()
                var slow = archive.method("slow", "sleep 60")
                slow.timeLimit = .seconds(1)
                replica.input.copyMethods = [
                    archive.method("broken", "echo \"no $2 for you\" >&2; exit 3", "--password=hunter22"), slow,
                    archive.method("foreign", "cp -a \(archive.folder)/foreign/. \"$1\""),
                    archive.method("half", "mkdir \"$1/base\""),
                    archive.method("good", "test \"$PGBASTION_PORT\" = \(primary.server.port) && cp -a \(archive.folder)/backup/. \"$1\""),
                ]
                let seen = try await replica.copy(primary)
                let last = try #require(seen.all.last?.progress)
                #expect(last.method == "good" && last.phase == "complete")
                let reasons = [
                    "no !redacted for you", "did not end within 1s", "another cluster", "\"PG_VERSION\" is missing",
                ]
                let told = last.failedMethods ?? []
                #expect(told.count == reasons.count && zip(told, reasons).allSatisfy { $0.contains($1) }, "\(told)")
                #expect(!"\(seen.all)".contains("hunter22"))
                try await replica.perform(.prepareStandby(replica.settings(following: primary)))
                try await replica.start()
                #expect(await replica.streams())
            }
        }
    }

    @Test func `a copy from a backup gets the WAL that its primary has removed from the archive, and only then asks it`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1", "node-2") { nodes in
                let (primary, replica) = (nodes[0], nodes[1])
                let archive = Archive(primary)
                try await archive.bootstrap()
                archive.makeBackup("-X", "none")
                try await archive.fill(segments: 3)
                var method = archive.method("own", "cp -a \(archive.folder)/backup/. \"$1\"")
                method.restoreCommand = archive.restoreCommand
                replica.input.copyMethods = [method]
                _ = try await replica.copy(primary)
                let copied = await replica.adapter.facts()
                #expect(copied.needsArchive == true && copied.restoresWAL == true)
                var settings = replica.settings(following: primary)
                settings.usesArchive = true
                try await replica.perform(.prepareStandby(settings))
                try await replica.start()
                let streams = await replica.streams()
                #expect(streams && replica.server.query("SELECT count(*) FROM t") == "3")
                try await replica.perform(.finishRejoin)
                #expect(await replica.adapter.facts().needsArchive == nil)
                settings.usesArchive = nil
                try await replica.perform(.applySettings(settings))
                #expect(replica.server.query("SHOW restore_command") == "")
                #expect(try await replica.adapter.settings(["restore_command"]).first?.value == archive.restoreCommand)
            }
        }
    }

    @Test func `a new cluster is recovered from a backup to a point in time, and says why it cannot be`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1", "node-2") { nodes in
                let (old, new) = (nodes[0], nodes[1])
                let archive = Archive(old)
                try await archive.bootstrap()
                archive.makeBackup("-X", "none")
                try await archive.fill(segments: 1)
                #expect(old.server.query("SELECT pg_create_restore_point('before')") != nil)
                try await archive.fill(segments: 1)
                var plan = RestorePlan(method: archive.method("own", "cp -a \(archive.folder)/backup/. \"$1\""))
                plan.method.restoreCommand = archive.restoreCommand

                plan.target = .time("2099-01-01 00:00:00+00")
                new.input.restorePlan = plan
                let failed = await new.adapter.perform(.initialize)
                guard case .failed(let error) = failed else { throw BastionError(.failed, "a target in the future was reached") }
                #expect(error.detail?.contains("recovery ended before configured recovery target was reached") == true, "\(error)")
                // The way that keeps every commit comes first, and the other states its condition and its cost.
                let advice = /pg_wal.*pgbastion archive push.*Only if no node has more WAL.*`latest`.*an earlier one.*discards every commit/
                #expect(error.code == .notFound && error.detail?.contains("redo done at") == true, "\(error)")
                #expect(error.hint?.contains(advice) == true, "\(error)")
                #expect(await new.adapter.facts().dataDirectory == .missing)

                plan.target = .name("before")
                new.input.restorePlan = plan
                try await new.perform(.initialize)
                #expect(await new.adapter.facts().unarchivedWAL?.contains("restored from a backup") == true)
                try await new.perform(.prepareStandby(new.settings()))
                try await new.start()
                try await new.promote(to: 4)
                #expect(new.server.query("SELECT count(*) FROM t") == "1")
                #expect(new.server.query("SHOW archive_mode") == "off")
                #expect(old.server.query("SELECT count(*) FROM t") == "2")
                try await new.perform(.applySettings(new.settings(parameters: ["archive_mode": "off"])))
                #expect(await new.adapter.facts().unarchivedWAL == nil)
            }
        }
    }

    @Test func `a restored directory is not started before it has all archived WAL, and a scratch restore stays in its directory`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1", "node-2") { nodes in
                let (old, new) = (nodes[0], nodes[1])
                let archive = Archive(old)
                try await archive.bootstrap()
                // More replication origins than PostgreSQL's default allows.
                let origins = "FROM generate_series(1, 12) g"
                #expect(old.server.query("SELECT count(pg_replication_origin_create('o' || g)) \(origins)") == "12")
                #expect(old.server.query("SELECT count(pg_replication_origin_advance('o' || g, '0/1000')) \(origins)") == "12")
                archive.makeBackup("-X", "none")
                let second = archive.folder + "/wal/" + (try await archive.fill(segments: 3))[1]
                #expect(TestProcess.run(["/bin/cp", "-a", archive.folder + "/backup", new.input.dataDirectory]) == 0)
                #expect(await new.adapter.facts().pendingRecovery == .backupLabel)
                let request = RecoveryRequest(restoreCommand: archive.restoreCommand, systemIdentifier: nil, allowsTarget: true)

                try FileManager.default.moveItem(atPath: second, toPath: second + ".lost")
                let gap = await new.adapter.perform(.recover(request))
                #expect("\(gap)".contains("\(second.suffix(24)) is missing, but the archive has"), "\(gap)")
                #expect(await new.adapter.perform(.prepareStandby(new.settings())) != .done)

                try FileManager.default.moveItem(atPath: second + ".lost", toPath: second)
                try await new.perform(.recover(request))
                let point = try #require(await new.adapter.facts().recovered)
                #expect(point.timeline == TimelineID(2) && point.lastCommitAt != nil)
                try await new.perform(.prepareStandby(new.settings()))
                try await new.start()
                #expect(await Eventually.holds { new.server.query("SELECT count(*) FROM t") == "3" })

                var restore = DataRestore(
                    old.input, plan: RestorePlan(method: archive.method("own", "cp -a \(archive.folder)/backup/. \"$1\"")))
                restore.fallbackRestoreCommand = archive.restoreCommand
                let drill = try await restore.intoScratch(archive.folder + "/drill-1", query: "SELECT count(*) FROM t") { _ in }
                #expect(drill.rows == [["3"]] && drill.point.lsn == point.lsn)

                #expect(TestProcess.run(["/bin/mkdir", archive.folder + "/space"]) == 0)
                #expect(old.server.query("CREATE TABLESPACE space LOCATION '\(archive.folder)/space'") != nil)
                try await archive.fill(segments: 1)
                var plan = RestorePlan(method: archive.method("own", "cp -a \(archive.folder)/backup/. \"$1\"", "{tablespace}"))
                plan.method.restoreCommand = archive.restoreCommand
                let refusal = await #expect(throws: BastionError.self) {
                    try await DataRestore(old.input, plan: plan).intoScratch(archive.folder + "/drill-2", query: nil) { _ in }
                }
                #expect(refusal?.message.contains("its WAL creates a tablespace") == true)
            }
        }
    }

    @Test func `the last segments of a primary that is lost for good reach the archive from the next one`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1", "node-2") { nodes in
                let (lost, next) = (nodes[0], nodes[1])
                let archive = Archive(lost)
                try await archive.bootstrap()
                try await next.join(lost)
                let commands = ["archive_command": archive.archiveCommand, "restore_command": archive.restoreCommand]
                try await next.perform(.applySettings(next.settings(following: lost, parameters: commands)))
                let before = try await archive.fill(segments: 2)
                // From here on it cannot archive, and then it is gone.
                let broken = lost.settings(parameters: ["archive_command": "false"])
                try await lost.perform(.applySettings(broken))
                let waiting = (1...2).compactMap { _ in archive.write() }
                let caughtUp = await next.catchesUp(with: lost)
                #expect(caughtUp)
                lost.server.kill()
                try await next.perform(.stopReceiver(next.settings(parameters: commands)))
                try await next.promote(to: 4)
                try await next.perform(.ensureRoles)
                let isComplete = await Eventually.holds(within: .seconds(30)) {
                    // As the daemon does: this starts the archiving of the skipped history files.
                    _ = await next.adapter.facts()
                    return waiting.allSatisfy(archive.has)
                }
                #expect(isComplete && before.allSatisfy(archive.has))
                // Numbers of timelines that were only reserved are part of the row.
                #expect(await Eventually.holds { archive.has("00000003.history") && archive.has("00000004.history") })
                // Its own archiver is not held up by what it got with its copy.
                let own = try #require(archive.write(on: next))
                #expect(await Eventually.holds { archive.has(own) })
            }
        }
    }
}

/// A folder that takes the WAL of one server, and a copy of its data.
struct Archive {
    let node: TestNode
    var folder: String { node.server.socketDirectory }
    var archiveCommand: String { "test ! -f \(folder)/wal/%f && cp %p \(folder)/wal/%f" }
    var restoreCommand: String { "cp \(folder)/wal/%f %p" }

    init(_ node: TestNode) { self.node = node }

    /// A primary that archives from the beginning.
    func bootstrap() async throws {
        #expect(TestProcess.run(["/bin/mkdir", folder + "/wal"]) == 0)
        try await node.perform(.initialize)
        let configuration = node.input.dataDirectory + "/postgresql.conf"
        var text = try String(contentsOfFile: configuration, encoding: .utf8)
        // The sample file lists the setting in the versions that have it.
        if text.contains("#max_active_replication_origins") { text = "max_active_replication_origins = 30\n" + text }
        try Data("archive_mode = on\narchive_command = '\(archiveCommand)'\n\(text)".utf8).write(to: URL(filePath: configuration))
        try await node.bootstrap()
        #expect(node.server.query("CREATE TABLE t (x int)") != nil)
    }

    func makeBackup(_ options: String...) {
        let program = TestServer.binDirectory + "/pg_basebackup"
        let place = ["-D", folder + "/backup", "-h", folder, "-p", "\(node.server.port)", "-U", "postgres", "--checkpoint=fast"]
        #expect(TestProcess.run([program] + place + options) == 0)
    }

    func makeForeign() {
        #expect(TestProcess.run([TestServer.binDirectory + "/initdb", "-D", folder + "/foreign", "--no-sync"]) == 0)
    }

    func method(_ name: String, _ script: String, _ more: String...) -> CopyMethod {
        CopyMethod(name: name, command: ["/bin/sh", "-c", script, "sh", "{data_dir}"] + more)
    }

    /// One row in a segment of its own; the segment's name.
    func write(on other: TestNode? = nil) -> String? {
        let server = (other ?? node).server
        guard server.query("INSERT INTO t VALUES (1)") != nil else { return nil }
        let name = server.query("SELECT pg_walfile_name(pg_current_wal_lsn())")
        return server.query("SELECT pg_switch_wal()") == nil ? nil : name
    }

    /// The server keeps none of them.
    @discardableResult
    func fill(segments: Int) async throws -> [String] {
        let names = (0..<segments).compactMap { _ in write() }
        guard names.count == segments, await Eventually.holds({ names.allSatisfy(has) }) else {
            throw BastionError(.timeout, "\(names) do not reach the archive")
        }
        for _ in 0..<2 { #expect(node.server.query("CHECKPOINT") != nil) }
        return names
    }

    func has(_ name: String) -> Bool { FileManager.default.fileExists(atPath: "\(folder)/wal/\(name)") }
}

extension TestNode {
    /// By the configured methods.
    fileprivate func copy(_ primary: TestNode) async throws -> SeenProgress {
        guard let secrets = try await primary.adapter.secrets() else { throw BastionError(.failed, "no secrets") }
        try await adapter.adopt(secrets: secrets)
        try await primary.perform(.ensureSlots(keep: [name.slotName], drop: []))
        let seen = SeenProgress()
        let outcome = await adapter.perform(.clone(source: primary.endpoint, slot: name.slotName)) { seen.add($0) }
        if case .failed(let error) = outcome { throw error }
        return seen
    }
}
