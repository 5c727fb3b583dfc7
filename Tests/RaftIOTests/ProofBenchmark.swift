import ClusterModel
import Glibc
import Testing

@testable import RaftIO

/// Benchmarks/README.md: `PGBASTION_BENCHMARK_CONNECTIONS` says how many of each kind, for example 400.
@Suite(.serialized, .enabled(if: getenv("PGBASTION_BENCHMARK_CONNECTIONS") != nil)) struct ProofBenchmark {
    @Test func `a connection that proves the secret costs at most 2 ms of processor time more than a plain one`() async throws {
        let count = getenv("PGBASTION_BENCHMARK_CONNECTIONS").flatMap { Int(String(cString: $0)) } ?? 400
        let keys = MemberKeys(secret: Array("a secret of the benchmark".utf8))
        // Taken in turn, so that a change of the machine's speed meets both.
        var (plain, proven) = (0.0, 0.0)
        for _ in 0..<4 {
            plain += try await processorTime(of: count / 4, nil)
            proven += try await processorTime(of: count / 4, keys)
        }
        let extra = (proven - plain) / Double(count) * 1000
        let line = "per connection, both ends: plain \(plain / Double(count) * 1000) ms, proven \(extra) ms more\n"
        _ = line.withCString { write(2, $0, strlen($0)) }
        #expect(extra < 2)
    }

    private func processorTime(of count: Int, _ keys: MemberKeys?) async throws -> Double {
        let server = try TestNode(1, keys: keys)
        let client = try TestNode(2, keys: keys)
        let start = clock()
        for _ in 0..<count {
            _ = try await client.transport.probe(host: "127.0.0.1", port: server.port, timeout: .seconds(10))
        }
        let time = Double(clock() - start) / Double(CLOCKS_PER_SEC)
        await client.transport.stop()
        await server.transport.stop()
        return time
    }
}
