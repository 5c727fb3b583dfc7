import ClusterModel
import Glibc
import Testing

@testable import ProxyServer

/// Silent clients and servers.
@Suite(.serialized) struct OutageTests {
    private static let options: [Int32] = [TCP_KEEPIDLE, TCP_KEEPINTVL, TCP_KEEPCNT, TCP_USER_TIMEOUT]

    @Test func `PX7 clients get the TCP settings of PostgreSQL, or else those of the system`() async throws {
        try await ProxyFixture.run { fixture in
            let plain = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
            defer { close(plain) }
            let defaults = Self.values(of: plain)
            for listener in fixture.proxy.listeners { #expect(Self.values(of: listener.descriptor) == defaults) }
            let chosen = [
                "tcp_keepalives_idle": "61", "tcp_keepalives_interval": "7", "tcp_keepalives_count": "4", "tcp_user_timeout": "90000",
            ]
            // A table that does not know the settings changes nothing.
            let steps: [(settings: [String: String]?, expected: [Int32?])] = [
                (chosen, [61, 7, 4, 90_000]), (nil, [61, 7, 4, 90_000]), ([:], defaults),
            ]
            for step in steps {
                var table = fixture.table()
                table.clientTimeouts = step.settings.map(TCPTimeouts.init)
                fixture.proxy.apply(table)
                for listener in fixture.proxy.listeners { #expect(Self.values(of: listener.descriptor) == step.expected) }
            }
        }
    }

    @Test func `PX7 the short timeout applies only to a replica that the cluster has missed without a break`() {
        var settings = ProxySettings(bindHosts: [], primaryPort: 0, replicaPort: 0)
        settings.deadServerTimeout = .seconds(900)
        let (start, replica) = (ContinuousClock.now, ProxyFixture.name(2))
        var timeouts = ServerTimeouts()
        func timeout(of node: NodeName, atSecond second: Int) -> Duration? {
            timeouts.timeout(of: node, settings: settings, at: start + .seconds(second))
        }
        timeouts.note(silentReplicas: [replica], at: start)
        timeouts.note(silentReplicas: [replica], at: start + .seconds(10))
        #expect(timeout(of: replica, atSecond: 14) == .seconds(900))
        #expect(timeout(of: replica, atSecond: 15) == .seconds(15))
        #expect(timeout(of: ProxyFixture.name(1), atSecond: 15) == .seconds(900))
        // All links fail for a minute, and the Raft leader is heard before the replica.
        timeouts.note(silentReplicas: [], at: start + .seconds(20))
        #expect(timeout(of: replica, atSecond: 79) == .seconds(900))
        timeouts.note(silentReplicas: [replica], at: start + .seconds(80))
        #expect(timeout(of: replica, atSecond: 81) == .seconds(900))
    }

    @Test func `PX7 an idle server is dead after two unanswered probes, and not before the timeout`() {
        let probed = PeerSigns(silence: .seconds(20), unacknowledged: 0, retransmissions: 0, probes: 2)
        let awaited = PeerSigns(silence: .seconds(20), unacknowledged: 0, retransmissions: 0, probes: 1)
        #expect(probed.showDeath(after: .seconds(15)))
        #expect(!probed.showDeath(after: .seconds(900)))
        #expect(!awaited.showDeath(after: .seconds(15)))
    }

    @Test func `PX7 a new session on a server that does not answer ends with 57P03 and the name of that server`() async throws {
        try await ProxyFixture.run(settings: { $0.startupTimeout = .seconds(2) }) { fixture in
            fixture.servers[0].record.update { $0.isSuspended = true }
            fixture.proxy.apply(fixture.table())
            let error = try await ProxyClient.refusal(fixture.primaryPort)
            #expect(error["C"] == "57P03")
            #expect(error["M"] == "server \"node1\" did not answer within 2 s")
            #expect(fixture.servers[1].record.value.sessions == 0)
        }
    }

    @Test func `PX3 a new session on a primary that does not answer goes to the next one after a failover`() async throws {
        try await ProxyFixture.run { fixture in
            fixture.servers[0].record.update { $0.isSuspended = true }
            fixture.proxy.apply(fixture.table())
            let client = try await ProxyClient.connect(fixture.primaryPort)
            client.send(Wire.startup)
            try await fixture.servers[0].record.wait("the startup packet") { $0.bytesReceived > 0 }
            fixture.proxy.apply(fixture.failover(cutting: 1))
            try await fixture.events.wait("held") { $0.contains(.held(.primary)) }
            fixture.proxy.apply(fixture.table(2, primary: 2))
            try await client.record.wait("ready") { $0.bytes.ends(with: Wire.ready("I")) }
            #expect(try await client.who() == "node2")
        }
    }

    private static func values(of descriptor: Int32) -> [Int32?] { options.map { SocketOptions.tcpValue(descriptor, name: $0) } }
}
