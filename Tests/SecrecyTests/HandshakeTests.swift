import NIOCore
import NIOEmbedded
import Testing

@testable import Secrecy

/// Who is let in, who is not, and what is said about it.
@Suite struct HandshakeTests {
    let files: TestAuthority

    init() throws { files = try TestAuthority.shared.get() }

    @Test(arguments: ["localhost", "LOCALHOST", "localhost.", "127.0.0.1"])
    func `a certificate counts for the name or address that was dialled`(dialled: String) throws {
        let pair = try TLSPair(files, dialled: dialled, isMutual: true)
        try pair.carry()
        #expect(pair.client.witness.notes.handshakes == 1 && pair.server.witness.notes.handshakes == 1)
        #expect(pair.client.witness.notes.errors.isEmpty && pair.server.witness.notes.errors.isEmpty)
    }

    @Test(arguments: [false, true])
    func `the address that was reached stands in for a name only between members`(isMember: Bool) throws {
        let client = TLSHandler(try .client(trust: files.trust, acceptsReachedAddress: isMember), host: "another.name")
        let pair = try TLSPair(client: client, server: TLSHandler(try .server(files.identity("good"))))
        try pair.carry()
        #expect(pair.client.witness.notes.handshakes == (isMember ? 1 : 0))
    }

    @Test(arguments: [
        ("stranger", "unable to get local issuer certificate", "unknown ca"), ("expired", "certificate has expired", "certificate expired"),
        ("elsewhere", "it is for elsewhere.example, 10.1.2.3, not for localhost", "bad certificate"),
        ("unnamed", "it is for unnamed, not for localhost", "bad certificate"),
    ])
    func `a server with a wrong certificate is refused, and both sides know why`(name: String, cause: String, alert: String) throws {
        let pair = try TLSPair(files, server: name)
        pair.client.send([1, 2, 3])
        try pair.carry()
        #expect(pair.client.witness.notes.errors == ["the other side's certificate is not accepted: \(cause)"])
        let told = try #require(pair.server.witness.notes.errors.first)
        #expect(told.hasPrefix("the other side refuses: ") && told.hasSuffix(alert), "\(told)")
        #expect(!pair.client.channel.isActive && !pair.server.channel.isActive)
        #expect(pair.server.witness.notes.bytes.isEmpty && pair.client.witness.notes.handshakes == 0)
    }

    @Test(arguments: ["stranger", "expired", nil])
    func `a client with a wrong certificate or none is refused, and both sides know it`(name: String?) throws {
        let pair = try TLSPair(files, client: name, isMutual: true)
        pair.client.send([1, 2, 3])
        try pair.carry()
        let cause = try #require(pair.server.witness.notes.errors.first)
        let expected = name == nil ? "peer did not return a certificate" : "the other side's certificate is not accepted: "
        #expect(cause.hasPrefix(expected), "\(cause)")
        #expect(pair.client.witness.notes.errors.first?.hasPrefix("the other side refuses: ") == true)
        #expect(pair.server.witness.notes.bytes.isEmpty && !pair.server.channel.isActive && !pair.client.channel.isActive)
    }

    @Test func `without authorities everybody is believed`() throws {
        let client = TLSHandler(try .client(trust: .everybody), host: "localhost")
        let pair = try TLSPair(client: client, server: TLSHandler(try .server(files.identity("stranger"))))
        try pair.carry()
        #expect(pair.client.witness.notes.handshakes == 1 && pair.server.witness.notes.handshakes == 1)
    }

    @Test func `a certificate that is believed itself counts, also when another authority signed it`() throws {
        for (trust, isBelieved) in [
            (TLSContext.Trust.certificates(files.path("good.crt")), true), (.authorities(files.path("good.crt")), false),
        ] {
            let client = TLSHandler(try .client(trust: trust), host: "localhost")
            let pair = try TLSPair(client: client, server: TLSHandler(try .server(files.identity("good"))))
            try pair.carry()
            #expect(pair.client.witness.notes.errors.isEmpty == isBelieved)
        }
    }

    @Test func `who believes nobody learns what the other side shows`() throws {
        var session: TLSSession? = try TLSSession(try .client(trust: .nobody), host: "localhost", address: nil)
        let server = try TLSSession(try .server(files.identity("good")), host: nil, address: nil)
        var (toServer, toClient) = (ByteBuffer(), ByteBuffer())
        guard case .needsMore = session?.shakeHands() else { throw TestAuthority.Failure() }
        session?.collect(into: &toServer)
        server.take(toServer)
        _ = server.shakeHands()
        server.collect(into: &toClient)
        session?.take(toClient)
        guard case .failed(let error) = session?.shakeHands() else { throw TestAuthority.Failure() }
        session = nil
        #expect(try error.shown == Certificate.read(files.path("good.crt")))
        #expect(error.shown.first?.names == ["localhost", "127.0.0.1"])
    }

    @Test func `both ends draw the same key from the connection, and no other one does`() throws {
        let pairs = [try TLSPair(files), try TLSPair(files)]
        #expect(pairs[0].client.handler.exportKey(label: "a", count: 32) == nil)
        for pair in pairs { try pair.carry() }
        let keys = pairs.map { ($0.client.handler.exportKey(label: "a", count: 32), $0.server.handler.exportKey(label: "a", count: 32)) }
        let key = try #require(keys[0].0)
        #expect(key.count == 32 && key == keys[0].1)
        #expect(key != keys[1].0 && keys[1].0 == keys[1].1)
        #expect(key != pairs[0].client.handler.exportKey(label: "b", count: 32))
    }

    // MARK: What is no TLS

    @Test func `plain text at a server is named, and never handed on`() throws {
        let pair = try TLSPair(files)
        try pair.server.channel.writeInbound(ByteBuffer(string: "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"))
        #expect(pair.server.witness.notes.errors == ["the other side does not speak TLS"])
        #expect(pair.server.witness.notes.bytes.isEmpty && !pair.server.channel.isActive)
    }

    @Test func `plain text at a client is named, and never handed on`() throws {
        let pair = try TLSPair(files)
        let sent = pair.client.channel.writeAndFlush(ByteBuffer(string: "secret"))
        try pair.client.channel.writeInbound(ByteBuffer(string: "220 mail.example ESMTP\r\n"))
        #expect(pair.client.witness.notes.errors == ["the other side does not speak TLS"])
        #expect(throws: TLSError.self) { try sent.wait() }
        #expect(try !pair.client.takeOutput().contains(sequence: Array("secret".utf8)))
    }

    // MARK: Files

    @Test func `files that cannot be used are named with the cause`() {
        let good = files.identity("good")
        let cases: [(certificate: String, key: String, reason: String)] = [
            ("missing.crt", "good.key", "certificate: No such file or directory"), ("empty.crt", "good.key", "certificate: no start line"),
            ("good.key", "good.key", "certificate: no start line"), ("good.crt", "missing.key", "key: No such file or directory"),
            ("good.crt", "expired.key", "key: key values mismatch"),
        ]
        for (certificate, key, reason) in cases {
            let identity = TLSContext.Identity(certificate: files.path(certificate), key: files.path(key))
            #expect(throws: TLSError(reason), "\(certificate) \(key)") { try TLSContext.server(identity) }
        }
        // It asks nobody for the passphrase.
        #expect(throws: TLSError.self) {
            try TLSContext.server(.init(certificate: good.certificate, key: files.path("locked.key")))
        }
        for path in ["missing.crt", "empty.crt", "good.key"] {
            #expect(throws: TLSError.self, "\(path)") { try TLSContext.client(trust: .authorities(files.path(path))) }
        }
    }

    @Test func `a certificate tells its dates and names`() throws {
        let both = try Certificate.read(files.path("both.crt"))
        #expect(both.map(\.notBefore) == [1_577_836_800, 1_577_836_800])
        #expect(both.map(\.notAfter) == [4_733_510_400, 1_577_923_200])
        #expect(both[0].names == ["localhost", "127.0.0.1"])
        #expect(try Certificate.read(files.path("unnamed.crt")).map(\.names) == [["unnamed"]])
        #expect(throws: TLSError("no certificate is in it")) { try Certificate.read(files.path("empty.crt")) }
        #expect(throws: TLSError("No such file or directory")) { try Certificate.read(files.path("missing.crt")) }
    }
}

extension [UInt8] {
    fileprivate func contains(sequence: [UInt8]) -> Bool { indices.contains { self[$0...].starts(with: sequence) } }
}
