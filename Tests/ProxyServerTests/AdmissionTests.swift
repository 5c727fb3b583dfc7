import AccessRules
import ClusterModel
import NIOCore
import Testing

@testable import ProxyServer

/// The fake server trusts everybody, like a server with a `trust` rule for the nodes' subnet.
@Suite(.serialized) struct AdmissionTests {
    private static let rules = """
        host shop alice 127.0.0.2/32 trust
        host shop alice 127.0.0.3/32 scram-sha-256
        host shop alice 127.0.0.4/32 ldap ldapserver=directory ldapprefix=a
        host shop +staff 127.0.0.5/32 trust
        host all all 192.0.2.0/24 trust
        host all all 127.0.0.1/32 trust
        """
    private static let alice = RoleCredentials(secret: Secret(Pencil.verifier), isExpired: false, memberOf: ["alice", "staff"])

    private func run(
        role: RoleCredentials = alice, _ body: @Sendable (ProxyFixture) async throws -> Void
    ) async throws {
        let balancers = [IPNetwork("127.0.0.9")].compactMap(\.self)
        try await ProxyFixture.run(roles: ["alice": role], settings: { $0.loadBalancers = balancers }) { fixture in
            // As a daemon of 1.2.0 sends it.
            var table = fixture.table()
            table.enforcesAccess = false
            fixture.proxy.setAccess([ProxyFixture.name(1): try ServerAccess(text: Self.rules, tls: .off)])
            fixture.proxy.apply(table)
            try await body(fixture)
        }
    }

    @Test func `PX11 the client's own address decides, and a refused client never reaches the server`() async throws {
        try await run { fixture in
            let error = try await ProxyClient.session(fixture.primaryPort, from: "127.0.0.7").end()
            #expect(error["C"] == "28000")
            #expect(error["M"] == "no pg_hba.conf entry for host \"127.0.0.7\", user \"alice\", database \"shop\", no encryption")
            #expect(fixture.servers[0].record.value.sessions == 0)
            for address in ["127.0.0.2", "127.0.0.5"] {
                #expect(try await ProxyClient.session(fixture.primaryPort, from: address).who() == "node1")
            }
        }
    }

    @Test func `PX11 a method that only the server can check is refused where the server checks nothing`() async throws {
        try await run { fixture in
            let error = try await ProxyClient.session(fixture.primaryPort, from: "127.0.0.4").end()
            #expect(error["C"] == "28000" && error["M"]?.contains("\"ldap\"") == true)
        }
    }

    @Test(arguments: [(true, false), (false, false), (true, true)])
    func `PX11 the proxy asks for the password itself, and the server hears nothing before`(knows: Bool, isExpired: Bool) async throws {
        try await run(role: RoleCredentials(secret: Self.alice.secret, isExpired: isExpired, memberOf: [])) { fixture in
            let client = try await ProxyClient.connect(fixture.primaryPort, from: "127.0.0.3")
            client.send(Wire.startup)
            try await client.record.wait("offer") { $0.text.contains("SCRAM-SHA-256") }
            client.record.update { $0.bytes = [] }
            let scram = ScramClient(nonce: Array("abc".utf8), binding: nil)
            client.send(Wire.message("p", scram.initialResponse.bytes))
            let challenge = try await client.record.wait("challenge") { $0.text.hasSuffix("i=4096") }.bytes.dropFirst(9)
            let answer = try #require(scram.respond(serverFirst: Array(challenge), keys: knows ? try Pencil.keys() : .random()))
            client.send(Wire.message("p", answer.response.bytes) + Wire.query("who"))
            guard knows, !isExpired else {
                #expect(try await client.end()["C"] == "28P01")
                #expect(fixture.servers[0].record.value.sessions == 0)
                return
            }
            let record = try await client.record.wait("answer") { $0.text.contains("node1") }
            #expect(record.text.contains(String(decoding: answer.serverFinal, as: UTF8.self)))
        }
    }

    @Test func `PX11 sessions wait while a server's rules are unknown`() async throws {
        try await ProxyFixture.run(settings: { $0.holdLimit = .milliseconds(200) }) { fixture in
            fixture.proxy.setAccess([:])
            fixture.proxy.apply(fixture.table())
            let error = try await ProxyClient.refusal(fixture.primaryPort)
            #expect(error["M"] == "could not get the rules of pg_hba.conf from node \"node1\"")
        }
    }

    @Test func `PX12 only a load balancer names the client, and it must`() async throws {
        try await run { fixture in
            let header = Array("PROXY TCP4 192.0.2.8 127.0.0.1 4711 5432\r\n".utf8)
            let named = try await ProxyClient.connect(fixture.primaryPort, from: "127.0.0.9")
            named.send(header + Wire.startup)
            try await named.record.wait("ready") { $0.bytes.ends(with: Wire.ready("I")) }
            #expect(
                fixture.proxy.activity(includesClients: true).clients.map { "\($0.clientAddress):\($0.clientPort)" } == ["192.0.2.8:4711"])
            let forger = try await ProxyClient.connect(fixture.primaryPort, from: "127.0.0.7")
            forger.send(header + Wire.startup)
            #expect(try await forger.end()["C"] == "08P01")
            #expect(try await ProxyClient.session(fixture.primaryPort, from: "127.0.0.9").end()["M"] == "expected a PROXY protocol header")
        }
    }

    @Test func `a rule for client certificates lets TLS through, also to a server with the generated certificate`() async throws {
        try await ProxyFixture.run(encryptionAnswer: "S", settings: { $0.tlsMode = .auto }) { fixture in
            let access = try ServerAccess(text: "hostssl all all all cert", tls: .clusterCertificate)
            fixture.proxy.setAccess([ProxyFixture.name(1): access])
            fixture.proxy.apply(fixture.table())
            let client = try await ProxyClient.connect(fixture.primaryPort)
            client.send(Wire.sslRequest)
            try await client.record.wait("the server's answer") { $0.text == "S" }
        }
    }
}

/// The role of RFC 7677's example, whose password is "pencil".
enum Pencil {
    static let parameters = "s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096"
    static let verifier =
        "SCRAM-SHA-256$4096:W22ZaJ0SNY7soEsUEjb6gQ==$WG5d8oPm3OtcPnkdi4Uo7BkeZkBFzpcXkuLmtbsT4qY=:"
        + "wfPLwcE6nTWhTAmQ7tl2KeoiWGPlZqQxSrmfPwDl2dU="
    private static let nonce = "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"

    static func initialResponse(_ mechanism: String, _ text: String) -> Message {
        .password(Array("\(mechanism)\0".utf8) + Wire.int32(text.utf8.count) + Array(text.utf8))
    }

    /// Runs the example's exchange.
    static func exchange() throws -> (keys: Scram.Keys, serverFinal: [UInt8]) {
        let first = initialResponse("SCRAM-SHA-256", "n,,n=user,r=rOprNGfwEbeRWgbNEkqO")
        let final = Array("c=biws,r=\(nonce),p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=".utf8)
        let (server, known) = (try #require(ScramServer(initialResponse: first, binding: nil)), try #require(Scram.Verifier(verifier)))
        return try #require(server.verify(clientFinal: final, serverFirst: Array("r=\(nonce),\(parameters)".utf8), verifier: known))
    }

    static func keys() throws -> Scram.Keys { try exchange().keys }
}
