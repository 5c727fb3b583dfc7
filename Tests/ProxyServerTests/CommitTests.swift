import AccessRules
import ClusterModel
import Testing

@testable import ProxyServer

@Suite(.serialized) struct CommitTests {
    private static let logical: String = "replication\0database"
    private static let stalled: CommitMonitor.Source = { $1(.positions(flushed: LSN(100), replicated: .zero)) }

    private static func done(_ tag: String) -> [UInt8] { Wire.message("C", Array(tag.utf8) + [0]) }

    private static func findings(_ reads: [[UInt8]]) -> [CommitWatch.Findings] {
        var state: RelayState = RelayState()
        return reads.map { read in
            read.withUnsafeBytes { state.noteServerBytes($0) }
            return state.takeFindings()
        }
    }

    /// - Parameter parameters: Of the startup packet, behind the user.
    private static func connect(to fixture: ProxyFixture, parameters: String) async throws -> ProxyClient {
        let client: ProxyClient = try await ProxyClient.connect(fixture.primaryPort)
        let startup: [UInt8] = Wire.int32(196_608) + Array("user\0alice\0\(parameters)\0\0".utf8)
        client.send(Wire.int32(startup.count + 4) + startup)
        return client
    }

    private static func logIn(to fixture: ProxyFixture, parameters: String) async throws -> ProxyClient {
        let client: ProxyClient = try await connect(to: fixture, parameters: parameters)
        try await client.record.wait("ready") { $0.bytes.ends(with: Wire.ready("I")) }
        client.record.update { $0.bytes = [] }
        return client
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

    @Test(arguments: [("INSERT 0 1", true, true), ("SELECT 1", true, false), ("ROLLBACK", false, false), ("ROLLBACK PREPARED", true, true)])
    func `PX18 a CommandComplete in two reads counts in the second, and begins before it`(tag: String, mayCommit: Bool, hasWritten: Bool) {
        let bytes: [UInt8] = Self.done(tag)
        for cut in 1..<bytes.count {
            let found: [CommitWatch.Findings] = Self.findings([Array(bytes[..<cut]), Array(bytes[cut...])])
            #expect(!found[0].mayCommit && found[0].successStart == nil)
            #expect(found[1].mayCommit == mayCommit && found[1].hasWritten == hasWritten && found[1].successStart == -min(cut, 5))
        }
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

    @Test(arguments: [
        ("SELECT * FROM cdc.\"Pull_2\"()", true), ("DO $$BEGIN PERFORM FROM v; END$$", true), ("TABLE V", true),
        ("SELECT v2, pull_22 FROM my_pull_2", false),
    ])
    func `PX19 the whole name of a reader is noticed through any cut of the bytes`(sql: String, reads: Bool) {
        let query: [UInt8] = Wire.query(sql)
        for cut in 1..<query.count {
            var state: RelayState = RelayState()
            state.indirectReads = IndirectReadWatch()
            state.indirectReads?.watch(for: [SlotReaders(database: "shop", names: ["pull_2", "v"], roles: nil)], isLate: false)
            for part in [query[..<cut], query[cut...]] { part.withUnsafeBytes { state.noteClientBytes($0) } }
            #expect(state.indirectReads?.readsSlot == reads)
        }
    }

    @Test func `PX19 only sessions that name a reader, or may have prepared its call, wait for the replicas`() async throws {
        let asked: Watched<Int> = Watched(0)
        let source: CommitMonitor.Source = { question, answer in
            if question.subject == .positions { asked.update { $0 += 1 } }
            answer(.unsupported)
        }
        try await ProxyFixture.run(commits: source) { fixture in
            func isHeld(_ client: ProxyClient, query: String) async throws -> Bool {
                let before: Int = asked.value
                client.record.update { $0.bytes = [] }
                client.send(Wire.query(query))
                try await client.record.wait("the answer") { $0.bytes.ends(with: Wire.ready("I")) }
                return asked.value > before
            }
            fixture.proxy.apply(fixture.table())
            let early: ProxyClient = try await Self.logIn(to: fixture, parameters: "database\0shop")
            #expect(try await !isHeld(early, query: "who pull"))
            var access: ServerAccess = try ServerAccess(text: "host all all all trust", tls: .off)
            access.slotReaders = [
                SlotReaders(database: "shop", names: ["pull"], roles: ["alice"]), SlotReaders(database: "blog", names: nil, roles: ["bob"]),
            ]
            fixture.proxy.setAccess(try ProxyFixture.openAccess().merging([ProxyFixture.name(2): access]) { $1 })
            // It returns when every loop has taken the rules.
            _ = fixture.proxy.largestBuffer()
            #expect(try await isHeld(early, query: "who"))

            let late: ProxyClient = try await Self.logIn(to: fixture, parameters: "database\0shop")
            #expect(try await !isHeld(late, query: "who"))
            #expect(try await isHeld(late, query: "who pull"))
            let other: ProxyClient = try await Self.logIn(to: fixture, parameters: "database\0blog")
            #expect(try await !isHeld(other, query: "who pull"))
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
            let client: ProxyClient = try await Self.logIn(to: fixture, parameters: "options\0-c client_min_messages=error")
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
            let client: ProxyClient = try await Self.logIn(to: fixture, parameters: Self.logical)
            #expect(try await client.who() == "node1")
            client.record.update { $0.bytes = [] }
            client.send(Wire.query("bulk 100"))
            try await server.wait("three questions") { $0.asked >= 3 }
            #expect(client.record.value.bytes.isEmpty)
            server.update { $0.replicated = 101 }
            try await client.record.wait("the changes") { $0.bytes.count == 111 }
        }
    }

    @Test func `PX19 a keepalive repeats the server's last one, and comes only between the messages of a quiet stream`() {
        let change: [UInt8] = Wire.message("d", [UInt8(ascii: "w")] + Array(repeating: 9, count: 30))
        let stream: [UInt8] = Wire.copyBoth + Wire.keepalive(position: 77) + change + Wire.message("N", [0])
        let now: WallTime = WallTime(milliseconds: 946_684_800_000)
        func keepalive(after reads: [[UInt8]]) -> [UInt8]? {
            var watch: StreamWatch = StreamWatch()
            for read in reads { read.withUnsafeBytes { watch.note($0) } }
            let first: Message? = watch.takeKeepalive(now: now)
            #expect(first == nil)
            return watch.takeKeepalive(now: now).map { Wire.message("d", $0.bytes) }
        }
        for cut in 1..<stream.count {
            #expect(keepalive(after: [Array(stream[..<cut]), Array(stream[cut...])]) == Wire.keepalive(position: 77, asksForReply: true))
        }
        for cut in 1..<change.count { #expect(keepalive(after: [stream, Array(change[..<cut])]) == nil) }
        #expect(keepalive(after: [stream, Wire.message("c", [])]) == nil)
        #expect(keepalive(after: [Wire.message("H", [0, 0, 0]), change]) == nil, "a table is copied")
    }

    @Test func `PX19 a held consumer gets keepalives, and is sent away only by a node without a Raft leader`() async throws {
        try await ProxyFixture.run(commits: Self.stalled) { fixture in
            var table: RoutingTable = fixture.table()
            fixture.proxy.apply(table)
            let client: ProxyClient = try await Self.logIn(to: fixture, parameters: Self.logical)
            client.send(Wire.query("stream"))
            let count: Int = Wire.copyBoth.count + 3 * Wire.keepalive(position: 0).count
            let record: ProxyClient.Record = try await client.record.wait("three keepalives") { $0.bytes.count >= count }
            #expect(record.bytes.starts(with: Wire.copyBoth + Wire.keepalive(position: 0).prefix(14)) && record.error.isEmpty)

            table.lacksLeader = true
            fixture.proxy.apply(table)
            #expect(try await client.end()["C"] == "57P03")
            #expect(try await Self.connect(to: fixture, parameters: Self.logical).end()["C"] == "57P03")
            #expect(try await ProxyClient.who(fixture.primaryPort) == "node1")

            fixture.proxy.apply(fixture.table())
            #expect(try await Self.logIn(to: fixture, parameters: Self.logical).who() == "node1")
        }
    }

    @Test func `PX19 a consumer's login waits longer for the next primary than others`() async throws {
        try await ProxyFixture.run(settings: { $0.holdLimit = .milliseconds(200) }) { fixture in
            fixture.proxy.apply(fixture.table())
            fixture.proxy.apply(fixture.failover(cutting: 1))
            let client: ProxyClient = try await Self.connect(to: fixture, parameters: Self.logical)
            try await fixture.events.wait("the hold") { $0.contains(.held(.primary)) }
            #expect(try await ProxyClient.refusal(fixture.primaryPort)["C"] == "57P03")
            fixture.proxy.apply(fixture.table(2, primary: 2))
            try await client.record.wait("ready") { $0.bytes.ends(with: Wire.ready("I")) }
        }
    }
}
