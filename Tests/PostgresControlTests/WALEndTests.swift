import ClusterModel
import Host
import PostgresTestKit
import Testing

@testable import PostgresControl

@Suite(.serialized, .timeLimit(.minutes(2)))
struct WALEndTests {
    private static let segmentBytes: UInt64 = 16 << 20

    /// Kills the server and leaves its WAL as a full disk would: there is no segment after the one that has `position`.
    private static func inspect(_ node: TestNode, deletingSegmentsAfter position: LSN) async throws -> LSN {
        node.server.kill()
        for name in try Files.list(node.input.walDirectory) ?? [] {
            guard let segment = WALSegment(name: name, segmentBytes: segmentBytes), segment.number > position.rawValue / segmentBytes
            else { continue }
            try DurableFiles.remove(node.input.walDirectory + "/" + name)
        }
        return try await node.inspected().end.lsn
    }

    /// The second message does not fit into the segment. `pg_waldump` prints the larger first one as a line of 18 MB.
    @Test func `AG18 WAL that is cut off at the end of a segment ends with its last whole record`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1", "node-2") { nodes in
                for (node, messageBytes) in zip(nodes, [1, 6_000_000]) {
                    try await node.bootstrap()
                    try await node.perform(.checkpoint)
                    #expect(node.server.query("SELECT pg_switch_wal()") != nil)
                    #expect(node.server.query("CREATE TABLE small AS SELECT generate_series(1, 50000) AS n") != nil)
                    let statement =
                        "SELECT least(pg_logical_emit_message(false, 'whole', repeat('x', \(messageBytes))), "
                        + "pg_logical_emit_message(true, 'cut', repeat('x', 17000000)))"
                    let expected = try #require(node.server.query(statement).flatMap { LSN($0) })
                    let end = try await WALEndTests.inspect(node, deletingSegmentsAfter: expected)
                    #expect(end == expected)
                }
            }
        }
    }

    @Test func `AG18 WAL whose last record is a switch ends with its segment`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1") { nodes in
                try await nodes[0].bootstrap()
                try await nodes[0].perform(.checkpoint)
                let switched = try #require(nodes[0].server.query("SELECT pg_switch_wal()").flatMap { LSN($0) })
                let end = try await WALEndTests.inspect(nodes[0], deletingSegmentsAfter: switched)
                #expect(end.rawValue == (switched.rawValue / WALEndTests.segmentBytes + 1) * WALEndTests.segmentBytes)
            }
        }
    }
}
