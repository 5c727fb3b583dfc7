import ClusterModel
import NIOCore
import Testing
import Waiting

@testable import RaftIO

/// Nobody reads or changes anything over the port between members without the cluster's secret.
@Suite(.serialized) struct TransportSecretTests {
    static let keys = MemberKeys(secret: Array("the cluster's secret".utf8))
    static let next = MemberKeys(secret: Array("the next secret".utf8))
    static let both = MemberKeys(secret: Array("the next secret".utf8), previous: Array("the cluster's secret".utf8))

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
        let (next, now) = (Array("the next secret".utf8), Array("the cluster's secret".utf8))
        for _ in 0..<1_000 { #expect(MemberKeys(secret: next, previous: now) == Self.both) }
        #expect(ContinuousClock.now - begin < .seconds(20), "deriving takes 100 s")
        let others = (0..<6).map { MemberKeys(secret: Array("secret \($0)".utf8)) }
        #expect(Set(others).count == 6 && MemberKeys(secret: Array("secret 0".utf8)) == others[0])
    }

    // MARK: Who is refused

    @Test(arguments: [PlainConnections.refused, .fromMembers, .toJoin], [PeerPurpose.urgent, .bulk, .request])
    func `plain callers are refused, whatever member they claim to be`(rule: PlainConnections, purpose: PeerPurpose) async throws {
        let (a, b) = (try node(1, plain: rule), try node(2))
        connect(a, b)
        #expect(await Eventually.holds { proven(a, b) })
        let client = try RawClient(port: a.port, from: "127.0.0.2")
        let kind = purpose == .request ? PeerFrame.Kind.request : .message
        client.send(hello(of: b.member, purpose) + PeerFrame(kind: kind, id: 1, payload: [6, 6, 6]).bytes)
        let answer = try #require(client.readToEnd())
        client.finish()
        let frame = try #require(try frames(answer).first)
        #expect(frame.kind == .reject && HandshakeCoding.decode(Rejection.self, frame.payload)?.code == .forbidden)
        #expect(a.received.values.isEmpty && proven(a, b))
        await stop(a, b)
    }

    @Test func `who has said nothing yet is judged by its first word, also when the door closes meanwhile`() async throws {
        let (a, b) = (try node(1, plain: .toJoin), try node(2))
        let client = try RawClient(port: a.port)
        // Each answer says that what came before it is done.
        _ = try await b.transport.probe(host: "127.0.0.1", port: a.port, timeout: .seconds(5))
        a.letIn(.refused)
        a.transport.plainConnectionsChanged()
        _ = try await b.transport.probe(host: "127.0.0.1", port: a.port, timeout: .seconds(5))
        client.send(hello(of: b.member, .urgent))
        let answer = try #require(client.readToEnd())
        client.finish()
        #expect(try frames(answer).first?.kind == .reject)
        await stop(a, b)
    }

    @Test(arguments: ["wrong", nil])
    func `members with another secret or none are refused by a node that takes no plain connections`(secret: String?) async throws {
        let (a, b) = (try node(1, plain: .refused), try node(2, keys: secret.map { MemberKeys(secret: Array($0.utf8)) }, plain: .toJoin))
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

    @Test func `a stranger learns that pgbastion is here, and what is the same everywhere`() async throws {
        let (a, b) = (try node(1, plain: .refused), try node(2, keys: nil, plain: .toJoin))
        let told = try await b.transport.probeAsStranger(host: "127.0.0.1", port: a.port, timeout: .seconds(5))
        #expect(told.isForStrangers && told.nodeName.rawValue == "pgbastion" && told.clusterID == nil && told.version.isEmpty)
        #expect(told.properties == [PeerHello.configurationProperty: "[]"])
        await stop(a, b)
    }

    @Test func `a recorded conversation opens nothing`() async throws {
        let (a, b) = (try node(1, plain: .refused), try node(2, plain: .refused))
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
        let a = try node(1, plain: .refused)
        let relay = try Relay(to: a.port)
        let error = await #expect(throws: BastionError.self) {
            try await a.transport.request(host: "127.0.0.1", port: relay.port, payload: [1], timeout: .seconds(5))
        }
        #expect(error?.code == .forbidden)
        await a.transport.stop()
    }

    // MARK: Changes while members talk

    @Test func `a new secret is taken from node to node, and no message is lost`() async throws {
        let (a, b) = (try node(1, plain: .refused), try node(2, plain: .refused))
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
        let late = try node(3, plain: .refused)
        await #expect(throws: BastionError.self) { try await late.transport.probe(host: "127.0.0.1", port: a.port, timeout: .seconds(5)) }
        await stop(a, b, late)
    }

    @Test func `what only the old secret proved ends soon after it is given up`() async throws {
        let (a, b) = (try node(1, plain: .refused), try node(2, plain: .refused))
        connect(a, b)
        #expect(await Eventually.holds { proven(a, b) })
        try a.transport.protect(with: Self.next)
        #expect(await Eventually.holds { !a.transport.isConnected(b.member) && !b.transport.isConnected(a.member) })
        await stop(a, b)
    }

    @Test func `nodes without a common secret go on plainly, and change over when they have one`() async throws {
        let (a, b) = (try node(1, plain: .fromMembers), try node(2, keys: nil, plain: .fromMembers))
        connect(a, b)
        #expect(await Eventually.holds { a.transport.isConnected(b.member) && b.transport.isConnected(a.member) })
        #expect(a.transport.provenMembers.isEmpty && b.transport.provenMembers.isEmpty)
        try b.transport.protect(with: Self.keys)
        #expect(await Eventually.holds { proven(a, b) })
        for node in [a, b] {
            node.letIn(.refused)
            node.transport.plainConnectionsChanged()
        }
        a.transport.send(to: b.member, lane: .urgent, [1])
        #expect(await Eventually.holds { b.received.count == 1 })
        #expect(proven(a, b))
        await stop(a, b)
    }

    // MARK: Tools

    private func node(_ number: UInt128, keys: MemberKeys? = keys, plain: PlainConnections = .refused) throws -> TestNode {
        try TestNode(number, keys: keys, plain: plain, adjust: { $0.retirement = .milliseconds(300) })
    }

    private func connect(_ a: TestNode, _ b: TestNode) {
        a.transport.setPeers([b.address])
        b.transport.setPeers([a.address])
    }

    private func proven(_ a: TestNode, _ b: TestNode) -> Bool {
        a.transport.provenMembers == [b.member] && b.transport.provenMembers == [a.member]
    }

    private func hello(of member: MemberID, _ purpose: PeerPurpose) -> [UInt8] {
        guard let name = NodeName("node2") else { return [] }
        let hello = PeerHello(
            clusterID: ClusterID(rawValue: 1), epoch: 1, memberID: member, nodeName: name,
            daemonIncarnation: DaemonIncarnation(rawValue: 200),
            featureLevel: 1, generation: 1, startID: 7, version: "test")
        return PeerFrame(kind: .hello, payload: HandshakeCoding.encode(HandshakeMessage(purpose: purpose, hello: hello))).bytes
    }

    private func frames(_ bytes: [UInt8]) throws -> [PeerFrame] {
        let decoder = PeerFrameDecoder()
        var (buffer, frames) = (ByteBuffer(bytes: bytes), [PeerFrame]())
        while let frame = try decoder.next(&buffer) { frames.append(frame) }
        return frames
    }

    private func stop(_ nodes: TestNode...) async {
        for node in nodes { await node.transport.stop() }
    }
}
