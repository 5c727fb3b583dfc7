import ClusterModel
import NIOCore
import Testing

@testable import ProxyServer

@Suite(.serialized) struct HoldTests {
    @Test func `new sessions wait inside a switchover and go to the new primary (PX3)`() async throws {
        try await ProxyFixture.run { fixture in
            fixture.proxy.apply(fixture.hold())
            var clients: [ProxyClient] = []
            for _ in 0..<20 {
                let client = try await ProxyClient.connect(fixture.primaryPort)
                client.send(Wire.startup)
                clients.append(client)
            }
            try await fixture.events.wait("held") { $0.filter { $0 == .held(.primary) }.count == 20 }
            #expect(fixture.proxy.statistics.held == 20)
            fixture.proxy.apply(fixture.table(2, primary: 2))
            for client in clients {
                try await client.record.wait("ready") { $0.bytes.ends(with: Wire.ready("I")) }
                #expect(try await client.who() == "node2")
            }
            #expect(fixture.proxy.statistics.held == 0)
        }
    }

    @Test func `a hold ends after its limit with 57P03 (PX3)`() async throws {
        try await ProxyFixture.run(settings: { $0.holdLimit = .milliseconds(200) }) { fixture in
            fixture.proxy.apply(fixture.hold())
            let error = try await ProxyClient.refusal(fixture.primaryPort)
            #expect(error["C"] == "57P03")
            #expect(error["M"]?.hasPrefix("the switchover did not end within") == true)
            #expect(error["H"] != nil)
            let ends = fixture.events.value.compactMap { event -> Duration? in
                if case .holdEnded(let time, resumed: false) = event { time } else { nil }
            }
            #expect(ends.count == 1)
            #expect(ends.allSatisfy { $0 >= .milliseconds(190) })
        }
    }

    @Test func `a hold that turns into a refusal refuses the held sessions`() async throws {
        try await ProxyFixture.run { fixture in
            fixture.proxy.apply(fixture.hold())
            let client = try await ProxyClient.connect(fixture.primaryPort)
            client.send(Wire.startup)
            try await fixture.events.wait("held") { $0.contains(.held(.primary)) }
            fixture.proxy.apply(fixture.table(1, primary: nil, replicas: []))
            #expect(try await client.end()["C"] == "57P03")
        }
    }

    @Test func `a client that leaves while held is forgotten`() async throws {
        try await ProxyFixture.run { fixture in
            fixture.proxy.apply(fixture.hold())
            let client = try await ProxyClient.connect(fixture.primaryPort)
            client.send(Wire.startup)
            try await fixture.events.wait("held") { $0.contains(.held(.primary)) }
            try await client.close()
            try await fixture.events.wait("closed") { $0.contains(.closed(.primary)) }
            #expect(fixture.proxy.statistics.held == 0)
            #expect(fixture.proxy.statistics.active[.primary] == 0)
        }
    }

    @Test func `idle sessions wait inside a switchover and go on when it is undone`() async throws {
        try await ProxyFixture.run { fixture in
            fixture.proxy.apply(fixture.table())
            let idle = try await ProxyClient.session(fixture.primaryPort)
            let busy = try await ProxyClient.session(fixture.primaryPort)
            busy.send(Wire.query("begin"))
            try await busy.record.wait("transaction") { $0.bytes.ends(with: Wire.ready("T")) }
            fixture.proxy.apply(fixture.hold())
            // A session inside a transaction is still served, so it can end it.
            #expect(try await busy.who() == "node1")
            idle.send(Wire.query("who"))
            let other = try await ProxyClient.connect(fixture.primaryPort)
            other.send(Wire.startup)
            try await fixture.events.wait("held") { $0.contains(.held(.primary)) }
            #expect(fixture.servers[0].record.value.queries == ["begin", "who"])
            fixture.proxy.apply(fixture.table())
            try await fixture.servers[0].record.wait("resumed") { $0.queries == ["begin", "who", "who"] }
            try await idle.record.wait("answer") { $0.bytes.ends(with: Wire.ready("I")) && $0.text.contains("node1") }
        }
    }

    @Test func `an idle session that waited is told 57P01 when the primary has moved`() async throws {
        try await ProxyFixture.run { fixture in
            fixture.proxy.apply(fixture.table())
            let idle = try await ProxyClient.session(fixture.primaryPort)
            fixture.proxy.apply(fixture.hold())
            idle.send(Wire.query("silent"))
            fixture.proxy.apply(fixture.table(2, primary: 2))
            #expect(try await idle.end()["C"] == "57P01")
            #expect(fixture.servers[0].record.value.queries == [])
        }
    }

    @Test func `new sessions wait in an unplanned failover as well, and go to the new primary (PX3)`() async throws {
        try await ProxyFixture.run { fixture in
            fixture.proxy.apply(fixture.table())
            let old = try await ProxyClient.session(fixture.primaryPort)
            fixture.proxy.apply(fixture.failover(cutting: 1))
            #expect(try await old.end()["C"] == "57P01")
            let client = try await ProxyClient.connect(fixture.primaryPort)
            client.send(Wire.startup)
            try await fixture.events.wait("held") { $0.contains(.held(.primary)) }
            fixture.proxy.apply(fixture.table(2, primary: 2))
            try await client.record.wait("ready") { $0.bytes.ends(with: Wire.ready("I")) }
            #expect(try await client.who() == "node2")
        }
    }

    @Test func `a failover that lasts longer than the limit is told with its reason`() async throws {
        try await ProxyFixture.run(settings: { $0.holdLimit = .milliseconds(200) }) { fixture in
            fixture.proxy.apply(fixture.table())
            fixture.proxy.apply(fixture.failover(cutting: 1))
            let error = try await ProxyClient.refusal(fixture.primaryPort)
            #expect(error["C"] == "57P03")
            #expect(error["M"] == "no primary is available: a failover is in progress")
        }
    }

    @Test func `a client that was told "no encryption" and has not logged in moves to the new primary`() async throws {
        try await ProxyFixture.run { fixture in
            fixture.proxy.apply(fixture.table())
            let client = try await ProxyClient.connect(fixture.primaryPort)
            client.send(Wire.sslRequest)
            try await client.record.wait("N") { $0.text == "N" }
            fixture.proxy.apply(fixture.hold())
            try await fixture.events.wait("parted") { $0.contains(.parted(.primary, backend: ProxyFixture.name(1))) }
            client.send(Wire.startup)
            try await fixture.events.wait("held") { $0.contains(.held(.primary)) }
            fixture.proxy.apply(fixture.table(2, primary: 2))
            try await client.record.wait("ready") { $0.bytes.ends(with: Wire.ready("I")) }
            #expect(try await client.who() == "node2")
            #expect(fixture.servers[0].record.value.sessions == 0)
        }
    }

    @Test func `a session waits when the primary cannot be reached, before the cluster has noticed (PX3)`() async throws {
        try await ProxyFixture.run { fixture in
            var table = fixture.table()
            table.primary?.port = 1
            fixture.proxy.apply(table)
            let client = try await ProxyClient.connect(fixture.primaryPort)
            client.send(Wire.startup)
            try await fixture.events.wait("held") { $0.contains(.held(.primary)) }
            fixture.proxy.apply(fixture.table(2, primary: 2))
            try await client.record.wait("ready") { $0.bytes.ends(with: Wire.ready("I")) }
            #expect(try await client.who() == "node2")
        }
    }

    @Test(arguments: [false, true])
    func `a switchover or an upgrade is told when the last transaction has ended, and not before (PX14)`(isUpgrade: Bool) async throws {
        try await ProxyFixture.run { fixture in
            fixture.proxy.apply(fixture.table())
            let busy = try await ProxyClient.session(fixture.primaryPort)
            busy.send(Wire.query("begin"))
            try await busy.record.wait("transaction") { $0.bytes.ends(with: Wire.ready("T")) }
            var table = fixture.hold()
            if isUpgrade { table.drainingUpgrade = "sw" } else { table.switchover = .init(id: "sw", target: fixture.servers[1].backend) }
            fixture.proxy.apply(table)
            let drained = ProxyEvent.reached(SwitchoverStage(id: "sw", isDrained: true))
            _ = try await fixture.largestBuffer()
            #expect(!fixture.events.value.contains(drained))
            #expect(try await busy.who() == "node1")
            try await fixture.events.wait("drained") { $0.contains(drained) }
        }
    }

    @Test func `without a daemon new sessions wait and existing ones go on (PX16)`() async throws {
        try await ProxyFixture.run { fixture in
            fixture.proxy.apply(fixture.table(7))
            let old = try await ProxyClient.session(fixture.primaryPort)
            fixture.proxy.suspendRouting()
            let new = try await ProxyClient.connect(fixture.primaryPort)
            new.send(Wire.startup)
            try await fixture.events.wait("held") { $0.contains(.held(.primary)) }
            #expect(try await old.who() == "node1")
            fixture.proxy.resumeRouting(with: fixture.table(7))
            try await new.record.wait("ready") { $0.bytes.ends(with: Wire.ready("I")) }
            #expect(try await old.who() + new.who() == "node1node1")
        }
    }

    @Test func `a paused client that closes its sending side still has its statement run`() async throws {
        try await ProxyFixture.run { fixture in
            fixture.proxy.apply(fixture.table())
            let client = try await ProxyClient.session(fixture.primaryPort)
            fixture.proxy.apply(fixture.hold())
            client.send(Wire.query("who"))
            try await client.channel.close(mode: .output).get()
            _ = try await fixture.largestBuffer()
            fixture.proxy.apply(fixture.table())
            try await client.record.wait("answer") { $0.text.contains("node1") }
        }
    }
}
