import AccessRules
import AccessRulesKit
import ClusterModel
import Glibc
import Host
import PostgresTestKit
import Testing
import Waiting

@testable import PostgresControl

@Suite(.serialized, .timeLimit(.minutes(2)))
struct AccessRuleTests {
    @Test func `the verdict is PostgreSQL's own for generated rules`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1") { nodes in
                let node: TestNode = nodes[0]
                try await node.bootstrap()
                let roles: String = RuleGenerator.users.map { "CREATE ROLE \"\($0)\" LOGIN PASSWORD 'x';" }.joined()
                #expect(node.server.query("SET password_encryption = md5; \(roles) GRANT staff TO alice") != nil)
                #expect(await node.adapter.access.credentials(of: "alice")?.memberOf == ["alice", "staff"])
                #expect(await node.adapter.access.credentials(of: "bob")?.secret?.revealed.hasPrefix("md5") == true)
                #expect(
                    await node.adapter.access.credentials(of: "' OR true") == RoleCredentials(secret: nil, isExpired: false, memberOf: []))
                let access: ServerAccessControl = node.adapter.access
                await withTaskGroup(of: Void.self) { group in
                    for (role, count) in (1...100).flatMap({ _ in [("alice", 2), ("bob", 1), ("\",\\{", 0), ("日本", 0)] }) {
                        group.addTask { #expect(await access.credentials(of: role)?.memberOf.count == count) }
                    }
                }
                var generator: RuleGenerator = RuleGenerator(
                    seed: 1,
                    addresses: [
                        "all", "samehost", "samenet", "127.0.0.2/31", "127.0.0.3/32", "127.0.0.1 255.255.255.1", "127.9/24", "::/0",
                    ])
                for version in 1...25 as ClosedRange<UInt64> {
                    let text: String = generator.file()
                    let access: ServerAccess = try await node.install(text, version: version)
                    for address in ["127.0.0.1", "127.0.0.2", "127.0.0.3"].compactMap({ IPHost($0) }) {
                        for attempt in RuleGenerator.attempts(from: address, isEncrypted: false) {
                            let expected: String = Greeting.expected(for: access.serverVerdict(for: attempt))
                            try #require(Greeting.answer(to: attempt, port: node.server.port) == expected, "\(attempt)\n\(text)")
                        }
                    }
                }
            }
        }
    }

    @Test func `a version is written once, a hand edit stays until the next, and what PostgreSQL rejects is not written`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1", "node-2") { nodes in
                let (primary, replica): (TestNode, TestNode) = (nodes[0], nodes[1])
                let file: String = primary.input.dataDirectory + "/pg_hba.conf"
                try await primary.bootstrap()
                let first: String = "local all all peer\nhost all all 10.0.9.0/24 md5\n"
                _ = try await primary.install(first, version: 1)
                #expect(try Files.read(file)?.contains("\nhost all all samehost md5\n") == true)

                try DurableFiles.write((try Files.read(file) ?? "") + "host all eve all reject\n", to: file)
                try await primary.adapter.access.keep(TestNode.order(first, version: 1))
                try await replica.adapter.access.keep(TestNode.order(first, version: 1))
                try await replica.join(primary)
                for node in nodes { #expect(try Files.read(node.input.dataDirectory + "/pg_hba.conf")?.contains("eve") == true) }

                let before: String? = try Files.read(file)
                let error: BastionError? = await #expect(throws: BastionError.self) {
                    try await primary.adapter.access.keep(TestNode.order("host all all all ldap ldapserver=x\n", version: 2))
                }
                #expect(error?.message.hasPrefix("PostgreSQL rejects pg_hba.conf") == true)
                #expect(try Files.read(file) == before)
                #expect(await primary.adapter.facts().access?.problem == error?.message)

                _ = try await primary.install(first, version: 3)
                #expect(try Files.read(file)?.contains("eve") == false)
                let copies: String = primary.input.ownDirectory + "/replaced-access-rules/"
                #expect(try (Files.list(copies) ?? []).contains { try Files.read(copies + $0)?.contains("eve") == true })
                #expect(await primary.adapter.facts().access?.problem == nil)
            }
        }
    }

    @Test func `only a loaded edit of the current version is offered to the cluster`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1") { nodes in
                let (node, access): (TestNode, ServerAccessControl) = (nodes[0], nodes[0].adapter.access)
                let (file, first): (String, String) = (node.input.dataDirectory + "/pg_hba.conf", "local all all peer\n")
                try await node.bootstrap()
                _ = try await node.install(first, version: 1)
                #expect(try access.loadedEdit(of: TestNode.order(first, version: 1)) == nil && access.facts?.version == 1)
                try DurableFiles.write((try Files.read(file) ?? "") + "host all eve all reject\n", to: file)
                #expect(try access.loadedEdit(of: TestNode.order(first, version: 1)) == nil)
                #expect(node.server.query("SELECT pg_reload_conf()") == "t")
                #expect(await Eventually.holds { await node.adapter.facts().server != nil && access.current?.lines.hba.count == 2 })
                #expect(try access.loadedEdit(of: TestNode.order(first, version: 1))?.hba == first + "host all eve all reject\n")
                #expect(try access.loadedEdit(of: TestNode.order(first, version: 2)) == nil)
            }
        }
    }

    @Test func `AG17 an adopted server's replication role keeps its password`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1") { nodes in
                let node: TestNode = nodes[0]
                try await node.bootstrap()
                #expect(node.server.query("ALTER ROLE pgbastion_rewind RENAME TO other; ALTER ROLE replicator PASSWORD 'x'") != nil)
                try DurableFiles.remove(node.input.secretsFile)
                let question: String = "SELECT rolpassword FROM pg_authid WHERE rolname = 'replicator'"
                let before: String? = node.server.query(question)
                await #expect(throws: BastionError.self) { try await node.adapter.worker.roles.ensureRoles() }
                #expect(before != nil && node.server.query(question) == before)
            }
        }
    }

    @Test func `rotated passwords keep the stream, and let it reconnect`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1", "node-2") { nodes in
                let (primary, replica): (TestNode, TestNode) = (nodes[0], nodes[1])
                try await primary.bootstrap()
                try await replica.join(primary)
                let old: PostgresSecrets = try #require(try await primary.adapter.secrets())
                let sender: String? = primary.server.query("SELECT pid FROM pg_stat_replication")
                for node in nodes {
                    try await node.adapter.access.adopt(rotated: PostgresSecrets(replicationPassword: "new1", rewindPassword: "new2"))
                    try await node.adapter.access.terminateServiceSessions(sparingSlots: [replica.name.slotName])
                }
                try await replica.adapter.adopt(secrets: old)
                #expect(try await replica.adapter.secrets()?.replicationPassword == "new1")
                #expect(await primary.adapter.access.credentials(of: "replicator")?.secret?.revealed != old.replicationVerifier)
                #expect(sender != nil && primary.server.query("SELECT pid FROM pg_stat_replication") == sender)

                try await primary.adapter.access.terminateServiceSessions(sparingSlots: [])
                let others: String = "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming' AND pid <> \(sender ?? "0")"
                #expect(await Eventually.holds { primary.server.query(others) == "1" })

                _ = try await replica.stopReceiver()
                try await replica.adapter.access.adopt(rotated: PostgresSecrets(replicationPassword: "new3", rewindPassword: "new4"))
                #expect(try Files.read(replica.input.passfile)?.contains("new") == false, "SE3")
            }
        }
    }
}

extension TestNode {
    fileprivate static func order(_ hba: String, version: UInt64) -> AccessOrder {
        let text: AccessText = AccessText(hba: AuthFile.normalized(hba), ident: nil)
        return AccessOrder(rules: AccessRulesRecord(text: text, version: version, updatedAt: 0, updatedBy: "test"), hasOldProxy: false)
    }

    /// - Returns: What the node then reports to be in force.
    fileprivate func install(_ hba: String, version: UInt64) async throws -> ServerAccess {
        try await adapter.access.keep(TestNode.order(hba, version: version))
        let wanted: [String] = try AuthFile(text: hba, path: "", context: AuthContext()).canonicalLines
        let isLoaded: Bool = await Eventually.holds {
            _ = await self.adapter.facts()
            return self.adapter.access.current?.lines.hba == wanted
        }
        try #require(isLoaded)
        return try #require(adapter.access.current?.published.access)
    }
}

/// PostgreSQL's first answer to a startup packet. libpq cannot choose the address that it connects from.
private enum Greeting {
    static func expected(for verdict: AccessVerdict) -> String {
        switch verdict {
        case .admit(let rule): "request \(["trust": 0, "password": 3, "md5": 5, "scram-sha-256": 10][rule.method] ?? -1)"
        case .refuse(let message): message
        case .needsHostName, .needsRoleMemberships: "undecided"
        }
    }

    static func answer(to attempt: LoginAttempt, port: Int) -> String {
        let descriptor: Int32 = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        defer { close(descriptor) }
        var timeout: timeval = timeval(tv_sec: 10, tv_usec: 0)
        setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &timeout, socklen_t(MemoryLayout<timeval>.size))
        guard withAddress(attempt.address.description, port: 0, { bind(descriptor, $0, $1) }) == 0,
            withAddress("127.0.0.1", port: port, { connect(descriptor, $0, $1) }) == 0
        else { return "no connection" }
        let target: String = attempt.isPhysicalReplication ? "replication\0true" : "database\0\(attempt.database)"
        let body: [UInt8] = Array("user\0\(attempt.user)\0\(target)\0\0".utf8)
        let packet: [UInt8] = [0, 0, 0, UInt8(body.count + 8), 0, 3, 0, 0] + body
        var reply: [UInt8] = [UInt8](repeating: 0, count: 1024)
        guard write(descriptor, packet, packet.count) == packet.count, read(descriptor, &reply, reply.count) >= 9 else {
            return "no answer"
        }
        guard reply[0] == UInt8(ascii: "E") else { return "request \(reply[8])" }
        let message: ArraySlice<UInt8>? = reply.dropFirst(5).split(separator: 0).first { $0.first == UInt8(ascii: "M") }
        return String(decoding: message?.dropFirst() ?? [], as: UTF8.self)
    }

    private static func withAddress(_ host: String, port: Int, _ body: (UnsafePointer<sockaddr>, socklen_t) -> Int32) -> Int32 {
        var address: sockaddr_in = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = UInt16(port).bigEndian
        address.sin_addr.s_addr = inet_addr(host)
        return withUnsafePointer(to: address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { body($0, socklen_t(MemoryLayout<sockaddr_in>.size)) }
        }
    }
}
