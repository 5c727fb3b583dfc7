import AccessRules
import ClusterModel
import Dispatch
import Testing

@testable import ProxyServer

@Suite(.serialized) struct LoginStormTests {
    private struct Asked: Sendable {
        var question: RoleQuestion
        var answer: @Sendable (RoleCredentials?) -> Void
    }

    private static let alice: RoleCredentials = RoleCredentials(secret: Secret(Pencil.verifier), isExpired: false, memberOf: ["staff"])
    private static let rules: String = """
        host shop alice 127.0.0.3/32 scram-sha-256
        host shop +staff 127.0.0.5/32 trust
        host all all 127.0.0.1/32 trust
        """

    private static func question(_ number: Int, server: Int = 1) -> RoleQuestion {
        RoleQuestion(role: "r\(number)", server: ProxyFixture.name(server), acceptsReplica: true)
    }

    private static func enforce(table: RoutingTable, in fixture: ProxyFixture) throws {
        let access: ServerAccess = try ServerAccess(text: rules, tls: .off)
        fixture.proxy.setAccess([ProxyFixture.name(1): access, ProxyFixture.name(2): access])
        fixture.proxy.apply(table)
    }

    @Test func `PX11 5,000 roles outlast a stalled daemon and a failed lookup, and delay no other server`() async throws {
        let stalled: Watched<[Asked]?> = Watched([])
        let answered: Watched<Int> = Watched(0)
        let source: RoleDirectory.Source = { question, answer in
            guard question.server == ProxyFixture.name(1), stalled.value != nil else {
                return DispatchQueue.global().async { answer(Self.alice) }
            }
            stalled.update { $0?.append(Asked(question: question, answer: answer)) }
        }
        let settings: ProxySettings = ProxySettings(bindHosts: [], primaryPort: 0, replicaPort: 0)
        let directory: RoleDirectory = RoleDirectory(source: source, board: RouteBoard(settings: settings))
        let loop: ProxyLoop = ProxyLoop()
        defer { loop.execute { loop.stop() } }
        for question in (1...5_000).map({ Self.question($0) }) + [Self.question(1, server: 2)] {
            directory.lookUp(question, on: loop) { if $0 != nil { answered.update { $0 += 1 } } }
        }
        try await answered.wait("the other server's answer") { $0 == 1 }
        let asked: [Asked] = stalled.value ?? []
        #expect(asked.map(\.question) == (1...RoleLookupQueue.window).map { Self.question($0) })
        stalled.update { $0 = nil }
        for open in asked { open.answer(nil) }
        try await answered.wait("all answers") { $0 == 5_001 }
    }

    @Test func `PX11 logins of one role share a lookup, and their number and their wait are limited`() {
        let now: ContinuousClock.Instant = .now
        let waiter: RoleLookupQueue.Waiter = RoleLookupQueue.Waiter(deadline: now + .seconds(54), reply: { _ in })
        var queue: RoleLookupQueue = RoleLookupQueue()
        let added: [Bool] = [1, 1, 2, 3].map { queue.add(waiter: waiter, for: Self.question($0), limit: 3) }
        #expect(added == [true, true, true, false])
        let first: [RoleQuestion] = queue.takeDue(at: now).questions
        #expect(first == [Self.question(1), Self.question(2)])

        queue.noteFailure(of: Self.question(1), at: now)
        let again: [RoleQuestion] = queue.takeDue(at: now + .seconds(1)).questions
        #expect(again == [Self.question(1)])
        queue.noteFailure(of: Self.question(1), at: now + .seconds(2))
        let last: (questions: [RoleQuestion], expired: [RoleLookupQueue.Waiter]) = queue.takeDue(at: now + RoleLookupQueue.patience)
        #expect(last.questions.isEmpty && last.expired.count == 2)
        let hasRoom: Bool = queue.add(waiter: waiter, for: Self.question(3), limit: 2)
        #expect(hasRoom)
    }

    @Test func `PX1 a login that waits for a lost primary's verifier goes to the next primary`() async throws {
        let asked: Watched<[NodeName]> = Watched([])
        let source: RoleDirectory.Source = { question, answer in
            asked.update { $0.append(question.server) }
            if question.server == ProxyFixture.name(2) { answer(Self.alice) }
        }
        try await ProxyFixture.run(roleSource: source) { fixture in
            try Self.enforce(table: fixture.table(), in: fixture)
            let client: ProxyClient = try await ProxyClient.connect(fixture.primaryPort, from: "127.0.0.3")
            client.send(Wire.startup)
            try await asked.wait("the question") { !$0.isEmpty }
            try Self.enforce(table: fixture.table(2, primary: 2), in: fixture)
            try await client.record.wait("offer") { $0.text.contains("SCRAM-SHA-256") }
            #expect(asked.value == [ProxyFixture.name(1), ProxyFixture.name(2)])
        }
    }

    @Test func `PX3 the limit of a hold does not end a login that has begun`() async throws {
        let slow: RoleDirectory.Source = { _, answer in
            DispatchQueue.global().asyncAfter(deadline: .now() + .seconds(2)) { answer(Self.alice) }
        }
        try await ProxyFixture.run(roleSource: slow, settings: { $0.holdLimit = .milliseconds(1_500) }) { fixture in
            try Self.enforce(table: fixture.table(), in: fixture)
            fixture.proxy.apply(fixture.failover(cutting: 1))
            let client: ProxyClient = try await ProxyClient.connect(fixture.primaryPort, from: "127.0.0.5")
            client.send(Wire.startup)
            try await fixture.events.wait("held") { $0.contains(.held(.primary)) }
            try Self.enforce(table: fixture.table(2, primary: 2), in: fixture)
            try await client.record.wait("ready") { $0.bytes.ends(with: Wire.ready("I")) }
            #expect(try await client.who() == "node2")
        }
    }
}
