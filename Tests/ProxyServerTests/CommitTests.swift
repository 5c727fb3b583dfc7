import ClusterModel
import Testing

@testable import ProxyServer

@Suite(.serialized) struct CommitTests {
    private static func done(_ tag: String) -> [UInt8] { Wire.message("C", Array(tag.utf8) + [0]) }

    private static func findings(_ reads: [[UInt8]]) -> [CommitWatch.Findings] {
        var state: RelayState = RelayState()
        return reads.map { read in
            read.withUnsafeBytes { state.noteServerBytes($0) }
            return state.takeFindings()
        }
    }

    @Test func `PX18 the warning is known by its routine, through any cut of the bytes, and not by its text`() {
        let warning: [UInt8] = Wire.message("N", Array("SWARNUNG\0MWarten abgebrochen\0Fsyncrep.c\0RSyncRepWaitForLSN\0\0".utf8))
        for cut in 1..<warning.count {
            let ends: [Int?] = Self.findings([Array(warning[..<cut]), Array(warning[cut...]) + Self.done("COMMIT")]).map(\.warningEnd)
            #expect(ends == [nil, warning.count - cut])
        }
        let imitation: [UInt8] = Wire.message("N", Array("SWARNING\0MRSyncRepWaitForLSN\0Rexec_stmt_raise\0\0".utf8))
        #expect(Self.findings([imitation])[0].warningEnd == nil)
    }

    /// Command tags, `!` for an error, and the letters of ReadyForQuery.
    @Test(arguments: [
        ("INSERT 0 1,I", true, true), ("SELECT 1,I", true, false), ("BEGIN,INSERT 0 1,T", false, false), ("UPDATE 1", true, true),
        ("BEGIN,T,DELETE 1,T,COMMIT,T", true, true), ("BEGIN,T,SELECT 1,T,COMMIT,I", true, false), ("COMMIT PREPARED,I", true, true),
        ("BEGIN,T,PREPARE TRANSACTION,I", true, true), ("ROLLBACK PREPARED,I", true, true), ("CALL,I", true, true), ("DO,I", true, true),
        ("BEGIN,T,INSERT 0 1,T,ROLLBACK,I", false, false), ("INSERT 0 1,!,I", false, false), ("INSERT 0 1,COMMIT,!,I", true, true),
    ])
    func `PX18 an answer may report a commit only outside a transaction or by its tag`(script: String, mayCommit: Bool, hasWritten: Bool) {
        let bytes: [UInt8] = script.split(separator: ",").flatMap { word -> [UInt8] in
            word == "!" ? Wire.message("E", [0]) : word.count == 1 ? Wire.message("Z", Array(word.utf8)) : Self.done(String(word))
        }
        let found: CommitWatch.Findings = Self.findings([Wire.message("D", [1]) + bytes])[0]
        #expect(found.mayCommit == mayCommit && found.hasWritten == hasWritten && found.successStart == 6)
    }

    @Test(arguments: [
        ("SET client_min_messages TO 'warning'", false), ("show client_min_messages;", false), ("select a_b, _min from t", false),
        ("set CLIENT_MIN_MESSAGES=Error", true), ("set client_min_messages to panic", true),
        ("select set_config('client_min_messages', $1, true)", true), ("set client_min_messages=log; set client_min_messages=error", true),
    ])
    func `PX18 a level that hides warnings is noticed through any cut of the bytes`(sql: String, hides: Bool) {
        let query: [UInt8] = Wire.query(sql)
        for cut in 1..<query.count {
            var state: RelayState = RelayState()
            for part in [query[..<cut], query[cut...]] { part.withUnsafeBytes { state.noteClientBytes($0) } }
            #expect(state.level.mayHideWarnings == hides)
        }
    }

    @Test(arguments: [
        ("SELECT data FROM pg_logical_slot_get_changes('s', NULL, NULL)", true), ("select PG_LOGICAL_SLOT_PEEK_BINARY_CHANGES($1)", true),
        ("SELECT * FROM pg_replication_slots WHERE slot_name = 'my_logical_slot_1'", false), ("SELECT * FROM price_changes", false),
    ])
    func `PX19 a function that reads a slot is noticed through any cut of the bytes`(sql: String, reads: Bool) {
        let query: [UInt8] = Wire.query(sql) + Wire.query("SELECT * FROM price_changes")
        for cut in 1..<query.count {
            var state: RelayState = RelayState()
            for part in [query[..<cut], query[cut...]] { part.withUnsafeBytes { state.noteClientBytes($0) } }
            #expect(state.slots.readsSlot == reads)
        }
    }

    @Test func `PX18 a doubtful commit waits beyond the time limit for replicas that advance`() async throws {
        let start: ContinuousClock.Instant = .now
        // The replicas stay 6 s behind.
        let source: CommitMonitor.Source = { _, answer in
            let milliseconds: UInt64 = UInt64(start.duration(to: .now).inMilliseconds)
            answer(.positions(flushed: LSN(6000 + milliseconds), replicated: LSN(milliseconds)))
        }
        try await ProxyFixture.run(commits: source) { fixture in
            fixture.proxy.apply(fixture.table())
            let client: ProxyClient = try await ProxyClient.connect(fixture.primaryPort)
            let startup: [UInt8] = Wire.int32(196_608) + Array("user\0alice\0options\0-c client_min_messages=error\0\0".utf8)
            client.send(Wire.int32(startup.count + 4) + startup)
            try await client.record.wait("ready") { $0.bytes.ends(with: Wire.ready("I")) }
            client.record.update { $0.bytes = [] }
            client.send(Wire.query("insert"))
            let answer: [UInt8] = try await client.record.wait("the answer", seconds: 30) { !$0.bytes.isEmpty }.bytes
            #expect(answer.starts(with: Self.done("INSERT 0 1")) && start.duration(to: .now) >= .seconds(6))
        }
    }

    @Test func `PX19 a logical consumer gets nothing until the replicas have what was flushed when it arrived`() async throws {
        let server: Watched<(asked: UInt64, replicated: UInt64)> = Watched((0, 0))
        let source: CommitMonitor.Source = { _, answer in
            server.update { $0.asked += 1 }
            // The primary goes on writing, so the replicas never have everything.
            answer(.positions(flushed: LSN(100 + server.value.asked), replicated: LSN(server.value.replicated)))
        }
        try await ProxyFixture.run(commits: source) { fixture in
            fixture.proxy.apply(fixture.table())
            let client: ProxyClient = try await ProxyClient.connect(fixture.primaryPort)
            let startup: [UInt8] = Wire.int32(196_608) + Array("user\0alice\0replication\0database\0\0".utf8)
            client.send(Wire.int32(startup.count + 4) + startup)
            try await client.record.wait("ready") { $0.bytes.ends(with: Wire.ready("I")) }
            #expect(try await client.who() == "node1")
            client.record.update { $0.bytes = [] }
            client.send(Wire.query("bulk 100"))
            try await server.wait("three questions") { $0.asked >= 3 }
            #expect(client.record.value.bytes.isEmpty)
            server.update { $0.replicated = 101 }
            try await client.record.wait("the changes") { $0.bytes.count == 111 }
        }
    }
}
