import ClusterModel
import PostgresControl
import PostgresTestKit
import Testing

@testable import LocalSandbox

/// The client that scenarios, demo and measurements count losses with.
@Suite(.serialized, .timeLimit(.minutes(2)))
struct ProbeTests {
    @Test func `a client that goes on committing while its rows are looked for has lost none`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1") { nodes in
                let node = nodes[0]
                try await node.bootstrap()
                #expect(node.server.query("CREATE TABLE \(CommitProbe.table) (id bigint PRIMARY KEY)") != nil)
                let connection = "host=\(node.server.socketDirectory) port=\(node.server.port) user=postgres dbname=postgres"
                let probe = CommitProbe(connection: connection, interval: .zero)
                probe.start()
                defer { probe.stop() }
                var looks = 0
                while probe.commitsSoFar < 500 || looks < 50 {
                    let missing = try probe.missing(on: connection)
                    #expect(missing.isEmpty, "\(missing)")
                    looks += 1
                    guard looks < 5000 else { break }
                }
                #expect(probe.commitsSoFar >= 500)
                // A row that is gone is missed.
                let first = try #require(probe.acknowledged.first)
                #expect(node.server.query("DELETE FROM \(CommitProbe.table) WHERE id = \(first)") != nil)
                #expect(try probe.missing(on: connection) == [first])
            }
        }
    }
}
