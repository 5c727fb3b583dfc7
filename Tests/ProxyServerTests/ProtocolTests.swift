import ClusterModel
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

    @Test func `PX15 a startup packet names its custom settings, and takes further defaults at its end`() throws {
        let message = try startup("user\0alice\0app.a\01\0options\0-c app.b=2.5 -cwork_mem=1.5MB --app.c-d=3\0")
        #expect(message.customSettings.map { String(decoding: $0, as: UTF8.self) } == ["app.a", "app.b", "app.c_d"])
        #expect(
            try startup("user\0alice\0").packet(adding: [Array("jit".utf8): Array("on".utf8)]) == startup("user\0alice\0jit\0on\0").packet)
    }

    @Test func `PX11 a tunnel request counts only with the key of the node, and unchanged`() throws {
        let request = TunnelRequest(
            client: try #require(IPHost("2001:db8::1")), server: Endpoint(host: try #require(IPHost("10.0.1.1")), port: 5434))
        let body = Array(request.packet(key: [1]).readableBytesView.dropFirst(8))
        #expect(TunnelRequest(body: body, key: [1]) == request && TunnelRequest(body: body, key: [2]) == nil)
        for index in body.indices {
            var changed = body
            changed[index] ^= 1
            #expect(TunnelRequest(body: changed, key: [1]) == nil && TunnelRequest(body: Array(body[..<index]), key: [1]) == nil)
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
                #expect(SessionSnapshot(names: [], rows: [message.columns]) == nil && message.errorField("C")?.count ?? 0 < bytes.count)
            }
            do {
                let startup = try StartupMessage(packet: buffer)
                #expect(startup.user.count <= 63 && startup.customSettings.count < bytes.count)
            } catch {
                #expect(error.state == .protocolViolation)
            }
            #expect(ScramServer(initialResponse: .password(bytes), binding: nil)?.clientNonce.isEmpty != true)
            #expect(scram.verify(clientFinal: bytes, serverFirst: Array("r=abc".utf8), verifier: verifier) == nil)
            let outcomes = [0, Int(random.next() % UInt64(bytes.count))].map { cut in
                var (state, watcher) = (RelayState(), StatementWatcher(reported: ReportedParameters()))
                for part in [bytes[..<cut], bytes[cut...]] { part.withUnsafeBytes { state.noteClientBytes($0, statements: watcher) } }
                for part in [bytes[..<cut], bytes[cut...]] { part.withUnsafeBytes { state.noteServerBytes($0, statements: watcher) } }
                return "\(state.isIdle) \(state.isInFlight) \(state.mayExplain) \(watcher.findings.changed.count) \(watcher.unnamed)"
            }
            #expect(outcomes[0] == outcomes[1], "seed \(seed)")
        }
    }
}
