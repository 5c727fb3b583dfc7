import ClusterModel
import FoundationEssentials
import PostgresControl
import PostgresTestKit
import Testing
import Waiting

/// The order in which a real server's history files and WAL reach the archive (D59).
@Suite(.serialized)
struct ArchivedTimelinesTests {
    /// A file archive whose command refuses to overwrite, as PostgreSQL's manual demands, and logs what it takes.
    private struct Archive {
        let directory: String
        var order: [String] {
            (FileManager.default.contents(atPath: directory + "/order").map { String(decoding: $0, as: UTF8.self) } ?? "")
                .split(separator: "\n").map(String.init)
        }

        func parameters(canRead: Bool) -> [String: String] {
            let command =
                "test ! -e \(directory)/down && test ! -f \(directory)/%f && cp %p \(directory)/%f && echo %f >>\(directory)/order"
            return ["archive_mode": "on", "archive_command": command].merging(canRead ? ["restore_command": "cp \(directory)/%f %p"] : [:])
            {
                $1
            }
        }

        func write(_ text: String, to name: String) throws { try Data(text.utf8).write(to: URL(filePath: directory + "/" + name)) }
        func delete(_ name: String) throws { try FileManager.default.removeItem(atPath: directory + "/" + name) }
    }

    private static func standby(_ node: TestNode, canRead: Bool) async throws -> Archive {
        let archive = Archive(directory: node.server.socketDirectory + "/archive")
        try FileManager.default.createDirectory(atPath: archive.directory, withIntermediateDirectories: true)
        try await node.perform(.initialize)
        try await node.perform(.prepareStandby(node.settings(parameters: archive.parameters(canRead: canRead))))
        try await node.start()
        return archive
    }

    /// Reading the facts drives the background work.
    private static func holds(on node: TestNode, _ condition: (PostgresFacts) -> Bool) async -> Bool {
        await Eventually.holds(within: .seconds(40)) { condition(await node.adapter.facts()) }
    }

    private static func names(_ numbers: Int...) -> [String] { numbers.map { "0000000\($0).history" } }

    @Test func `skipped numbers are archived from the top and before any WAL, also without restore_command`() async {
        await #expect(processExitsWith: .success) {
            for canRead in [true, false] {
                try await withNodes("node-1") { nodes in
                    let node = nodes[0]
                    let archive = try await ArchivedTimelinesTests.standby(node, canRead: canRead)
                    try await node.promote(to: 5)
                    let segment = try #require(node.server.query("SELECT pg_walfile_name(pg_switch_wal())"))
                    // Nothing has read the facts, so the history files are not complete, and the archiver waits.
                    #expect(await Eventually.holds { archive.order == ["00000005.history"] })
                    #expect(await ArchivedTimelinesTests.holds(on: node) { _ in archive.order.contains(segment) })
                    #expect(Array(archive.order.prefix(4)) == ArchivedTimelinesTests.names(5, 4, 3, 2))
                    #expect(node.server.query("SELECT failed_count FROM pg_stat_archiver") == "0")
                    let command = archive.parameters(canRead: canRead)["archive_command"]
                    #expect(await Eventually.holds { node.server.query("SHOW archive_command") == command })
                }
            }
        }
    }

    @Test func `a dead archive delays no promotion, and another server's history file is kept`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1") { nodes in
                let node = nodes[0]
                let archive = try await ArchivedTimelinesTests.standby(node, canRead: true)
                try archive.write("1\t0/1000000\tanother server\n", to: "00000002.history")
                #expect(await ArchivedTimelinesTests.holds(on: node) { $0.archivedTimeline == TimelineID(2) })
                try archive.write("", to: "down")
                try await node.promote(to: 4)
                #expect(await Eventually.holds { node.server.query("SELECT failed_count > 0 FROM pg_stat_archiver") == "t" })
                try archive.delete("down")
                let segment = try #require(node.server.query("SELECT pg_walfile_name(pg_switch_wal())"))
                #expect(await ArchivedTimelinesTests.holds(on: node) { _ in archive.order.contains(segment) })
                #expect(archive.order.filter { $0.hasSuffix(".history") } == ArchivedTimelinesTests.names(4, 3))
                #expect(Array(archive.order.prefix(2)) == ArchivedTimelinesTests.names(4, 3))
            }
        }
    }

    @Test func `the partial segment of an abandoned promotion does not block the archiver`() async {
        await #expect(processExitsWith: .success) {
            for canRead in [true, false] {
                try await withNodes("node-1") { nodes in
                    let node = nodes[0]
                    let archive = try await ArchivedTimelinesTests.standby(node, canRead: canRead)
                    let partial = "000000010000000000000001.partial"
                    try archive.write("of another promotion", to: partial)
                    try await node.promote(to: 2)
                    let segment = try #require(node.server.query("SELECT pg_walfile_name(pg_switch_wal())"))
                    #expect(await ArchivedTimelinesTests.holds(on: node) { _ in archive.order.contains(segment) })
                    #expect(node.server.query("SELECT last_failed_wal FROM pg_stat_archiver") == partial)
                    #expect(FileManager.default.contents(atPath: archive.directory + "/" + partial) == Data("of another promotion".utf8))
                }
            }
        }
    }

    @Test func `an inspection finds gaps and foreign timelines, and a repair fills the gaps`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1") { nodes in
                let node = nodes[0]
                let archive = try await ArchivedTimelinesTests.standby(node, canRead: true)
                try await node.promote(to: 5)
                #expect(await ArchivedTimelinesTests.holds(on: node) { _ in archive.order.count > 4 })
                for name in ArchivedTimelinesTests.names(3, 4) { try archive.delete(name) }
                try archive.write("1\t0/1000000\tanother server\n", to: "00000006.history")
                let found = await node.adapter.inspectArchiveTimelines()
                #expect(found?.gaps == [TimelineID(4), TimelineID(3)] && found?.foreign == [TimelineID(6)] && found?.error == nil)
                #expect(try await node.adapter.repairArchive(isDryRun: true) == ArchivedTimelinesTests.names(4, 3))
                #expect(try await node.adapter.repairArchive(isDryRun: false) == ArchivedTimelinesTests.names(4, 3))
                #expect(await node.adapter.inspectArchiveTimelines()?.gaps == [])

                // An archive that cannot be read has no known gaps.
                try FileManager.default.setAttributes([.posixPermissions: 0], ofItemAtPath: archive.directory)
                var unread: ArchiveTimelines?
                _ = await Eventually.holds {
                    unread = await node.adapter.inspectArchiveTimelines()
                    return unread?.error != nil
                }
                try FileManager.default.setAttributes([.posixPermissions: 0o700], ofItemAtPath: archive.directory)
                #expect(unread?.error != nil && unread?.gaps == [])
            }
        }
    }
}
