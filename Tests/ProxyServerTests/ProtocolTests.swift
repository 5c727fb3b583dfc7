import AccessRules
import NIOCore
import RaftCore
import Testing

@testable import ProxyServer

/// The parsers of what clients, load balancers and servers send.
@Suite struct ProtocolTests {
    private static let binaryHeader: [UInt8] =
        [13, 10, 13, 10, 0, 13, 10, 81, 85, 73, 84, 10, 0x21, 0x11, 0, 12] + [192, 0, 2, 8, 10, 0, 0, 1, 0x12, 0x67, 0x15, 0x38]

    private func startup(_ parameters: String) throws -> StartupMessage {
        try StartupMessage(packet: StartupPacket.encode(code: 196_608, body: Array((parameters + "\0").utf8)))
    }

    @Test func `PX11 a startup packet is read as PostgreSQL reads it`() throws {
        #expect(try startup("user\0alice\0database\0\0").database == "alice")
        #expect(try startup("user\0\(String(repeating: "a", count: 70))\0").user == String(repeating: "a", count: 63))
        for (value, kind) in [("database", StartupMessage.Replication.logical), ("Y", .physical), ("on", .physical), ("off", .none)] {
            #expect(try startup("user\0alice\0replication\0\(value)\0").replication == kind)
        }
        #expect(throws: ProxyRefusal.self) { try startup("user\0alice\0user\0postgres\0") }
    }

    @Test func `PX12 both versions of the PROXY header name the client, and every prefix is incomplete`() throws {
        let client = Endpoint(host: try #require(IPHost("192.0.2.8")), port: 4711)
        for header in [Self.binaryHeader, Array("PROXY TCP4 192.0.2.8 10.0.0.1 4711 5432\r\n".utf8)] {
            #expect(ProxyHeader.parse(ByteBuffer(bytes: header + Wire.startup)) == .complete(client: client, length: header.count))
            #expect(header.indices.allSatisfy { ProxyHeader.parse(ByteBuffer(bytes: header[..<$0])) == .incomplete })
        }
        #expect(ProxyHeader.parse(ByteBuffer(string: "PROXY UNKNOWN\r\n")) == .complete(client: nil, length: 15))
        #expect(ProxyHeader.parse(ByteBuffer(string: "PROXY TCP4 nowhere 10.0.0.1 1 2\r\n")) == .malformed)
    }

    @Test func `SCRAM gives the server signature of RFC 7677`() throws {
        #expect(String(decoding: try Pencil.exchange().serverFinal, as: UTF8.self) == "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=")
    }

    @Test func `PX13 channel binding fails with another certificate, and when somebody has removed it from the offer`() throws {
        let client = ScramClient(nonce: Array("abc".utf8), binding: [1, 2, 3])
        let challenge = Array("r=abcdef,\(Pencil.parameters)".utf8)
        let final = try #require(client.respond(serverFirst: challenge, keys: try Pencil.keys())).response.bytes
        let verifier = try #require(Scram.Verifier(Pencil.verifier))
        for binding in [[1, 2, 3], [1, 2, 4]] as [[UInt8]] {
            let server = try #require(ScramServer(initialResponse: client.initialResponse, binding: binding))
            #expect((server.verify(clientFinal: final, serverFirst: challenge, verifier: verifier) != nil) == (binding == [1, 2, 3]))
        }
        #expect(ScramServer(initialResponse: Pencil.initialResponse("SCRAM-SHA-256", "y,,n=,r=abc"), binding: [1]) == nil)
    }

    @Test(
        arguments: [
            ("SET app.tenant = 1", ["app.tenant"]), ("set session /* x */ \"App\" . tenant to 1", ["app.tenant"]),
            ("SET session.id = 1", ["session.id"]), ("SET LOCAL a.b = 1", ["a.b"]), ("UPDATE t SET n = 1.5 OFFSET 2.5", []),
            ("SELECT pg_catalog.set_config('a.b'::text, $1, false)", ["a.b"]), ("SELECT set_config('jit', $1, false)", []),
            ("DO 'BEGIN PERFORM set_config(''a.b'', ''1'', false); END'", ["a.b"]), ("SELECT set_config($1, f($2, 1), true)", []),
            ("SELECT set_config($1, $2, $3)", nil), ("SELECT set_config('app.' || k, v, false)", nil), ("SELECT setseed(0.5)", nil),
            ("EXECUTE format('SET app.%I = 1', k)", nil), ("EXECUTE 'SET ' || k", nil), ("LOAD 'auto_explain'", nil),
            ("EXECUTE format($$ SET app.%s = %L$$, k, v)", nil), ("EXECUTE format('UPDATE t SET %I = 1', k)", []),
        ] as [(String, Set<String>?)])
    func `PX15 custom settings are found, and a computed name prevents the move`(sql: String, names: Set<String>?) {
        var scanner = SettingScanner()
        scanner.scan(Array(sql.utf8))
        #expect((scanner.obstacle == nil ? scanner.names : nil) == names)
    }

    @Test func `PX15 a setting is found wherever a long statement is cut`() {
        for padding in stride(from: 65_500, to: 65_560, by: 3) {
            let (watcher, bytes) = (StatementWatcher(), Wire.query(String(repeating: " ", count: padding) + "SET app.tenant = 1"))
            var state = RelayState()
            for part in [bytes[..<min(65_545, bytes.count)], bytes.dropFirst(65_545)] {
                part.withUnsafeBytes { state.noteClientBytes($0, statements: watcher) }
            }
            #expect(watcher.scanner.names.contains("app.tenant"))
        }
    }

    @Test func `Fuzz: no damaged input ends a parser, and messages are followed alike through any cut (20000 seeds)`() throws {
        let verifier = try #require(Scram.Verifier(Pencil.verifier))
        let first = Pencil.initialResponse("SCRAM-SHA-256", "n,,n=,r=abc")
        let scram = try #require(ScramServer(initialResponse: first, binding: nil))
        let originals: [[UInt8]] = [
            Wire.startup, Self.binaryHeader, Array("PROXY TCP6 ::1 ::2 1 2\r\n".utf8), first.bytes, Array("c=biws,r=abc,p=AAAA".utf8),
            Wire.query("set /* a */ x.y = set_config('a.b', '', true) -- c") + Wire.message("P", [0, 65, 0, 0, 0]) + Wire.message("S", []),
            Wire.message("D", [0, 2] + Wire.int32(1) + [65] + Wire.int32(-1)),
            Wire.message("E", Array("C57P03\0\0".utf8)) + Wire.ready("T"),
        ]
        for seed in UInt64(1)...20_000 {
            var random = SeededGenerator(seed: seed)
            var bytes = originals[Int(random.next() % UInt64(originals.count))]
            for _ in 0..<random.next() % 4 { bytes[Int(random.next() % UInt64(bytes.count))] = UInt8(truncatingIfNeeded: random.next()) }
            if random.next() % 3 == 0 { bytes.removeLast(Int(random.next() % UInt64(bytes.count))) }
            let buffer = ByteBuffer(bytes: bytes)
            if case .complete(_, let length) = ProxyHeader.parse(buffer) { #expect(length <= bytes.count) }
            if case .complete(let message) = Message.parse(buffer, limit: 1_000) {
                var snapshot = SessionSnapshot()
                snapshot.add(row: message.columns)
                #expect(snapshot.obstacle != nil && message.errorField("C")?.count ?? 0 < bytes.count)
            }
            do {
                let startup = try StartupMessage(packet: buffer)
                #expect(startup.user.count <= 63)
            } catch {
                #expect(error.state == .protocolViolation)
            }
            #expect(ScramServer(initialResponse: .password(bytes), binding: nil)?.clientNonce.isEmpty != true)
            #expect(scram.verify(clientFinal: bytes, serverFirst: Array("r=abc".utf8), verifier: verifier) == nil)
            let outcomes = [0, Int(random.next() % UInt64(bytes.count))].map { cut in
                var (state, watcher) = (RelayState(), StatementWatcher())
                for part in [bytes[..<cut], bytes[cut...]] { part.withUnsafeBytes { state.noteClientBytes($0, statements: watcher) } }
                for part in [bytes[..<cut], bytes[cut...]] { part.withUnsafeBytes { state.noteServerBytes($0) } }
                watcher.scanner.scan(bytes)
                return "\(state.isIdle) \(state.isInFlight) \(state.mayExplain) \(watcher.scanner.names.sorted())"
            }
            #expect(outcomes[0] == outcomes[1], "seed \(seed)")
        }
    }
}
