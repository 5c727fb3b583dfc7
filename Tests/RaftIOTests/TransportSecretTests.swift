import ClusterModel
import NIOCore
import Testing
import Waiting

@testable import RaftIO

/// Nobody reads or changes anything over the port between members without the cluster's secret.
@Suite(.serialized) struct TransportSecretTests {
    static let secret = Secret("the cluster's secret")
    static let token = Secret("the API token")
    static let keys = MemberKeys(secrets: [secret])
    static let member = MemberKeys(secrets: [secret], token: token, handed: secret)
    static let next = MemberKeys(secrets: [Secret("the next secret")])
    static let both = MemberKeys(secrets: [Secret("the next secret"), secret])

    @Test func `members with the same secret talk, also at length`() async throws {
        let (a, b) = (try node(1), try node(2))
        connect(a, b)
        #expect(await Eventually.holds { proven(a, b) })
        let long = [UInt8](repeating: 7, count: 1_000_000)
        a.transport.send(to: b.member, lane: .bulk, long)
        #expect(await Eventually.holds { b.received.values.first == long })
        let question = (0..<3_000_000).map { UInt8(truncatingIfNeeded: $0) }
        let answer = try await b.transport.request(to: a.member, payload: question, timeout: .seconds(10))
        #expect(answer == question.reversed())
        #expect(try await a.transport.probe(host: "127.0.0.1", port: b.port, timeout: .seconds(5)).memberID == b.member)
        await stop(a, b)
    }

    @Test func `a key is derived once for each secret, and belongs to that secret`() {
        let begin = ContinuousClock.now
        for _ in 0..<1_000 { #expect(MemberKeys(secrets: [Secret("the next secret"), Self.secret]) == Self.both) }
        #expect(ContinuousClock.now - begin < .seconds(20), "deriving takes 100 s")
        let others = (0..<6).map { MemberKeys(secrets: [Secret("secret \($0)")]) }
        #expect(Set(others).count == 6 && MemberKeys(secrets: [Secret("secret 0")]) == others[0])
    }

    // MARK: Who is refused

    @Test(arguments: [PeerPurpose.urgent, .bulk, .request, .probe])
    func `a plain caller is told nothing, whatever member it claims to be`(purpose: PeerPurpose) async throws {
        let (a, b) = (try node(1), try node(2))
        connect(a, b)
        #expect(await Eventually.holds { proven(a, b) })
        let client = try RawClient(port: a.port)
        client.send(hello(of: b.member, purpose) + PeerFrame(kind: .message, id: 1, payload: [6, 6, 6]).bytes)
        let answer = try #require(client.readToEnd())
        client.finish()
        #expect(answer.count <= 7, "at most a TLS alert")
        #expect(a.received.values.isEmpty && proven(a, b))
        await stop(a, b)
    }

    @Test(arguments: ["wrong", nil])
    func `members with another secret or none are refused`(secret: String?) async throws {
        let (a, b) = (try node(1), try node(2, keys: secret.map { MemberKeys(secrets: [Secret($0)]) }))
        connect(a, b)
        #expect(await Eventually.holds { b.failures().contains { $0.code == .forbidden } && !a.failures().isEmpty })
        await #expect(throws: BastionError.self) {
            try await b.transport.request(host: "127.0.0.1", port: a.port, payload: [1], timeout: .seconds(5))
        }
        let error = await #expect(throws: BastionError.self) {
            try await b.transport.probe(host: "127.0.0.1", port: a.port, timeout: .seconds(5))
        }
        #expect(error?.code == .forbidden)
        #expect(!a.transport.isConnected(b.member) && a.received.values.isEmpty)
        await stop(a, b)
    }

    @Test func `the API token admits a probe and a request to join, and is no cluster secret`() async throws {
        let a = try node(1, keys: Self.member)
        let b = try node(2, keys: MemberKeys(secrets: [Self.token], token: Self.token, handed: Secret("its own")))
        #expect(try await b.transport.probe(host: "127.0.0.1", port: a.port, timeout: .seconds(5)).memberID == a.member)
        let answer = try await b.transport.request(host: "127.0.0.1", port: a.port, payload: [1], timeout: .seconds(5))
        #expect(answer == Array("joining".utf8))
        b.transport.setPeers([a.address])
        #expect(await Eventually.holds { b.failures().contains { $0.code == .forbidden } })
        await #expect(throws: BastionError.self) { try await b.transport.request(to: a.member, payload: [1], timeout: .seconds(5)) }
        #expect(!a.transport.isConnected(b.member) && b.handed.values.isEmpty)
        await stop(a, b)
    }

    @Test func `a member hands the secret to the address of a member that has only the token`() async throws {
        let a = try node(1, keys: Self.member)
        let b = try TestNode(2, cluster: nil, keys: MemberKeys(secrets: [], token: Self.token))
        let other = try TestNode(3, cluster: nil, keys: MemberKeys(secrets: [], token: Secret("another token")))
        _ = try await a.transport.probe(host: "127.0.0.1", port: b.port, timeout: .seconds(5))
        #expect(b.handed.values.isEmpty, "a probe carries no secret")
        a.transport.setPeers([b.address, other.address])
        #expect(await Eventually.holds { b.handed.values.first == Self.secret && a.failures().contains { $0.code == .forbidden } })
        #expect(!a.transport.isConnected(b.member) && other.handed.values.isEmpty)
        try b.transport.protect(with: Self.member)
        #expect(await Eventually.holds { proven(a, b) })
        await stop(a, b, other)
    }

    @Test func `an address that was only announced is not handed the secret`() async throws {
        let a = try TestNode(1, keys: Self.member, mayHandSecret: false)
        let b = try TestNode(2, cluster: nil, keys: MemberKeys(secrets: [], token: Self.token))
        a.transport.setPeers([b.address])
        #expect(await Eventually.holds { a.failures().contains { $0.code == .forbidden } })
        #expect(b.handed.values.isEmpty)
        await stop(a, b)
    }

    @Test func `a recorded conversation opens nothing`() async throws {
        let (a, b) = (try node(1), try node(2))
        let relay = try Relay(to: a.port)
        _ = try await b.transport.request(host: "127.0.0.1", port: relay.port, payload: [1, 2, 3], timeout: .seconds(5))
        await b.transport.stop()
        let recorded = try #require(await relay.recording())
        #expect(recorded.count > 300 && recorded.first == 22)
        let before = a.transport.statistics
        let client = try RawClient(port: a.port)
        client.send(recorded)
        #expect(client.readToEnd() != nil)
        client.finish()
        #expect(a.transport.statistics.received == before.received)
        await a.transport.stop()
    }

    @Test func `a node does not take its own connection for another member's`() async throws {
        let a = try node(1)
        let relay = try Relay(to: a.port)
        let error = await #expect(throws: BastionError.self) {
            try await a.transport.request(host: "127.0.0.1", port: relay.port, payload: [1], timeout: .seconds(5))
        }
        #expect(error?.code == .forbidden)
        await a.transport.stop()
    }

    // MARK: Changes while members talk

    @Test func `a new secret is taken from node to node, and no message is lost`() async throws {
        let (a, b) = (try node(1), try node(2))
        connect(a, b)
        #expect(await Eventually.holds { proven(a, b) })
        var sent: UInt32 = 0
        for (node, keys) in [(a, Self.both), (b, Self.both), (a, Self.next), (b, Self.next)] {
            try node.transport.protect(with: keys)
            for _ in 0..<50 {
                a.transport.send(to: b.member, lane: .urgent, number(sent))
                sent += 1
                try #require(await Eventually.holds { b.received.count == Int(sent) }, "\(sent) sent, \(b.received.count) received")
                #expect(a.transport.isConnected(b.member) && b.transport.isConnected(a.member))
            }
        }
        let late = try node(3)
        await #expect(throws: BastionError.self) { try await late.transport.probe(host: "127.0.0.1", port: a.port, timeout: .seconds(5)) }
        await stop(a, b, late)
    }

    @Test func `what only the old secret proved ends soon after it is given up`() async throws {
        let (a, b) = (try node(1), try node(2))
        connect(a, b)
        #expect(await Eventually.holds { proven(a, b) })
        try a.transport.protect(with: Self.next)
        #expect(await Eventually.holds { !a.transport.isConnected(b.member) && !b.transport.isConnected(a.member) })
        await stop(a, b)
    }

    // MARK: Tools

    private func node(_ number: UInt128, keys: MemberKeys? = keys) throws -> TestNode {
        try TestNode(number, keys: keys, adjust: { $0.retirement = .milliseconds(300) })
    }

    private func connect(_ a: TestNode, _ b: TestNode) {
        a.transport.setPeers([b.address])
        b.transport.setPeers([a.address])
    }

    private func proven(_ a: TestNode, _ b: TestNode) -> Bool {
        a.transport.isConnected(b.member) && b.transport.isConnected(a.member)
    }

    private func hello(of member: MemberID, _ purpose: PeerPurpose) -> [UInt8] {
        guard let name = NodeName("node2") else { return [] }
        let hello = PeerHello(
            clusterID: ClusterID(rawValue: 1), epoch: 1, memberID: member, nodeName: name,
            daemonIncarnation: DaemonIncarnation(rawValue: 200),
            featureLevel: 1, generation: 1, startID: 7, version: "test")
        return PeerFrame(kind: .hello, payload: HandshakeCoding.encode(HandshakeMessage(purpose: purpose, hello: hello))).bytes
    }

    private func stop(_ nodes: TestNode...) async {
        for node in nodes { await node.transport.stop() }
    }
}
