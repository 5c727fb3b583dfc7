import AccessRulesKit
import ClusterModel
import FoundationEssentials
import Testing

@testable import AccessRules

@Suite struct VerdictTests {
    private static let member: String = "10.0.1.2"
    private static let loopbackLines: String = """
        local all all peer
        host all all 127.0.0.1/32 scram-sha-256
        host all all ::1/128 scram-sha-256
        host replication all 127.0.0.1/32 scram-sha-256
        host replication all ::1/128 scram-sha-256

        """

    /// The file as a node writes it, without the members' lines for the service roles.
    private func server(_ text: String, member: String = Self.member, trust: ProxyTrust = .certified) throws -> ServerAccess {
        let block: [String] = ManagedBlock.derivedLines(
            for: try HBAParser.rules(text: text, path: "", context: AuthContext()), replicationUser: "replicator", rewindUser: "rewind",
            proxies: [member], trust: trust)
        return try ServerAccess(text: ManagedBlock.text(block: block, operatorText: text), tls: .clusterCertificate)
    }

    private func attempt(_ user: String, from address: String, database: String = "shop") throws -> LoginAttempt {
        LoginAttempt(
            address: try #require(IPHost(address)), isEncrypted: true, database: database, user: user,
            isPhysicalReplication: database.isEmpty)
    }

    private func rule(of verdict: AccessVerdict) -> AccessRule? { if case .admit(let rule) = verdict { rule } else { nil } }

    @Test func `memberships and host names are asked for only when the first undecided rule needs them`() throws {
        let access: ServerAccess = try server("host other +staff .x trust\nhost all bob .Example.com md5\nhost all +staff all reject\n")
        var bob: LoginAttempt = try attempt("bob", from: "10.0.9.50")
        #expect(access.verdict(for: try attempt("alice", from: "10.0.9.50")) == .needsRoleMemberships)
        #expect(access.verdict(for: bob) == .needsHostName)
        bob.hostName = "app.example.COM"
        #expect(rule(of: access.verdict(for: bob))?.method == "md5")
        bob.hostName = ""
        bob.memberOf = ["bob", "staff"]
        let message: String = #"pg_hba.conf rejects connection for host "10.0.9.50", user "bob", database "shop", SSL encryption"#
        #expect(access.verdict(for: bob) == .refuse(message: message))
    }

    @Test func `PX11 a certificate rule makes only its own addresses pass through, and each gets exactly its own rules`() throws {
        var access: ServerAccess = try server(
            """
            host shop shop 10.0.9.0/24 scram-sha-256
            host all all 192.168.7.0/24 md5
            host all admin 192.168.1.7/32 reject
            hostssl all admin 192.168.0.0/16 cert

            """)
        access.tunnel = TunnelEntrance(port: 5432, key: [])
        let proxy: ProxyAccess = ProxyAccess(server: access, proxyAddress: IPHost(Self.member))
        for (address, passesThrough) in [("10.0.9.50", false), ("192.168.7.1", false), ("192.168.1.7", false), ("192.168.1.8", true)] {
            #expect(proxy.passesThrough(client: try #require(IPHost(address)), mode: .auto) == passesThrough)
            for user in ["shop", "admin"] {
                let login: LoginAttempt = try attempt(user, from: address)
                var admitting: AccessRule?
                if case .admitted(let rule, _) = proxy.decide(login, mode: .auto) { admitting = rule }
                #expect(admitting == rule(of: access.verdict(for: login)), "\(user) from \(address)")
                guard passesThrough, case .tunnel(_, let standIn) = proxy.uninspectedPath(of: login.address) else { continue }
                let atServer: AccessRule? = rule(of: access.serverVerdict(for: try attempt(user, from: standIn.description)))
                #expect(atServer?.method == admitting?.method)
            }
        }
        #expect(RuleSurvey(access: proxy, mode: .auto).effects.refusals.isEmpty)
        #expect(RuleSurvey(access: proxy, mode: .terminate).effects.refusals.count == 1)
    }

    @Test func `a long name is cut as PostgreSQL cuts it, and an expression that cannot be evaluated refuses`() throws {
        let name: String = String(repeating: "a", count: 63)
        let access: ServerAccess = try server("host all \(name) all reject\nhost odd \"/(a)\\1\" all reject\nhost all all all trust\n")
        #expect(rule(of: access.verdict(for: try attempt(name + "x", from: "10.0.9.50"))) == nil)
        #expect(rule(of: access.verdict(for: try attempt("bob", from: "10.0.9.50", database: "odd"))) == nil)
        #expect(rule(of: access.verdict(for: try attempt("bob", from: "10.0.9.50"))) != nil)
    }

    @Test func `rules and credentials survive encoding, and no description shows the secret`() throws {
        let access: ServerAccess = try server("hostssl /^s +staff samenet cert map=m\n")
        #expect(try JSONDecoder().decode(ServerAccess.self, from: try JSONEncoder().encode(access)) == access && access.needsPassThrough)
        let credentials: RoleCredentials = RoleCredentials(secret: Secret("hunter2"), isExpired: true, memberOf: ["a"])
        #expect(try JSONDecoder().decode(RoleCredentials.self, from: try JSONEncoder().encode(credentials)) == credentials)
        #expect(!"\(credentials)".contains("hunter2"))
    }

    @Test(arguments: ["host all all all scram-sha-256", "hostssl shop shop 0.0.0.0/0 md5\nhost all all all scram-sha-256"])
    func `the proxies need no lines where addresses make no difference`(rules: String) throws {
        #expect(!(try server(Self.loopbackLines + rules).rules.contains { $0.origin == .proxy }))
    }

    @Test func `the proxies get neither loopback's trust nor trust that an earlier rule takes away`() throws {
        let access: ServerAccess = try server(
            "host all all 127.0.0.1/32 trust\nhost all postgres all scram-sha-256\n"
                + "host all eve 10.0.0.0/8 reject\nhost all all 10.0.9.0/24 trust"
        )
        let methods: [String?] = try ["postgres", "eve", "bob", "replicator", "rewind"].map {
            rule(of: access.serverVerdict(for: try attempt($0, from: Self.member)))?.method
        }
        #expect(methods == ["scram-sha-256", nil, "trust", nil, nil])
    }

    @Test func `trust for another network needs a node's certificate, or else the rule is named`() throws {
        let rules: String = "host shop shop 10.0.9.0/24 trust\nhost all all 10.0.8.0/24 md5\n"
        func refusals(_ access: ServerAccess) -> [String] {
            RuleSurvey(access: ProxyAccess(server: access, proxyAddress: IPHost(Self.member)), mode: .auto).effects.refusals
        }
        func asked(_ access: ServerAccess) throws -> AccessRule? {
            rule(of: access.serverVerdict(for: try attempt("shop", from: Self.member)))
        }
        let certified: ServerAccess = try server(rules)
        #expect(try asked(certified)?.written == #"hostssl "shop" "shop" 10.0.1.2/32 trust clientcert=verify-ca"#)
        #expect(refusals(certified).isEmpty && !certified.needsPassThrough)
        let unavailable: ServerAccess = try server(rules, trust: .unavailable)
        #expect(try asked(unavailable)?.method == "md5" && refusals(unavailable).map { $0.contains("members' addresses") } == [true])
        #expect(refusals(try server(rules + "host shop shop 10.0.1.0/24 trust", trust: .unavailable)).isEmpty)
        #expect(try asked(try server(rules, trust: .byAddress))?.strength == .trust)
    }

    @Test(arguments: [ProxyTrust.certified, .unavailable, .byAddress])
    func `a block shows whether it trusts by address, and a stand-in address is never trusted`(trust: ProxyTrust) throws {
        let text: String = "host a a 10.0.9.0/24 trust\nhost b b 10.0.1.0/24 trust\nhostssl all all 10.0.9.0/24 cert\n"
        let block: [String] = ManagedBlock.derivedLines(
            for: try HBAParser.rules(text: text, path: "", context: AuthContext()), replicationUser: "r", rewindUser: "w",
            proxies: [Self.member], trust: trust)
        let file: String = ManagedBlock.text(block: block, operatorText: text)
        #expect(ManagedBlock.trustsByAddress(in: file) == (trust == .byAddress))
        #expect(ManagedBlock.trustsByCertificate(in: file) == (trust == .certified))
        let standIns: [String] = block.filter { $0.contains(" 127.183.") }
        #expect(!standIns.isEmpty && !standIns.contains { $0.contains("trust") })
    }

    @Test func `a certificate has the same pin however its file is laid out`() {
        func pin(_ body: String) -> String? {
            ServerAccess.pin(ofCertificate: "subject\n-----BEGIN CERTIFICATE-----\n\(body)\n-----END CERTIFICATE-----\nmore")
        }
        #expect(pin("abcd") != nil && pin("abcd") == pin("ab\r\ncd") && pin("abcd") != pin("abce"))
        #expect(ServerAccess.pin(ofCertificate: "abcd") == nil)
    }

    @Test func `a member on loopback logs in for clients at other loopback addresses`() throws {
        let access: ServerAccess = try server("host shop bob 127.0.0.9/32 trust\nhost all all all scram-sha-256", member: "127.0.0.1")
        #expect(rule(of: access.serverVerdict(for: try attempt("bob", from: "127.0.0.1")))?.method == "trust")
        #expect(rule(of: access.verdict(for: try attempt("bob", from: "127.0.0.1")))?.method == "scram-sha-256")
    }

    @Test func `copies for samehost leave the operator's rules for loopback in force`() throws {
        let rules: String = "host all eve all reject\nhost all all 127.0.0.1/32 trust\nhost all all 10.0.9.0/24 md5"
        let lines: [String] = ProxyRules.lines(
            for: try HBAParser.rules(text: rules, path: "", context: AuthContext()), members: ["samehost"], trust: .certified)
        let ends: [String] = lines.map { $0.split(separator: " ").suffix(2).joined(separator: " ") }
        #expect(ends.prefix(3) == ["127.0.0.0/8 reject", "::1/128 reject", "127.0.0.1/32 trust"] && ends.last == "samehost md5")
    }

    @Test func `an external method is copied with its options, and loopback's password does not replace it`() throws {
        let access: ServerAccess = try server(Self.loopbackLines + "host all all 10.0.9.0/24 ldap ldapserver=x ldapprefix=\"cn= \"")
        #expect(rule(of: access.serverVerdict(for: try attempt("bob", from: Self.member)))?.options == ["ldapserver=x", "ldapprefix=cn= "])
    }

    @Test func `the service roles get in only where a rule is meant for them`() throws {
        let access: ServerAccess = try server(
            Self.loopbackLines + "host replication all 10.0.2.0/24 md5\nhost shop rewind 10.0.3.0/24 md5\nhost all all all scram-sha-256")
        func method(_ user: String, _ address: String, _ database: String) throws -> String? {
            rule(of: access.verdict(for: try attempt(user, from: address, database: database)))?.method
        }
        #expect(try [method("rewind", "10.0.1.4", "shop"), method("replicator", "10.0.1.4", "shop")] == [nil, nil])
        #expect(try [method("replicator", "10.0.1.4", ""), method("replicator", "10.0.2.1", "")] == [nil, "md5"])
        #expect(try [method("rewind", "10.0.2.1", "shop"), method("rewind", "10.0.3.1", "shop")] == ["scram-sha-256", "md5"])
    }

    @Test(arguments: [
        ("hostssl all all all cert", true), ("hostssl shop all 10.0.9.0/24 cert map=m\nhost all admin 10.0.9.0/24 md5", true),
        ("host all bob 10.0.9.0/24 reject\nhostssl all all 10.0.9.0/24 cert", true), ("hostssl all all 10.0.8.0/24 cert", false),
        ("host all all 10.0.1.0/24 trust\nhostssl all all all cert", false), ("hostgssenc all all all gss", true),
    ])
    func `a session passes uninspected only if the proxy's address gets no more than the client's`(rules: String, passes: Bool) throws {
        let (client, proxy): (IPHost, IPHost) = (try #require(IPHost("10.0.9.50")), try #require(IPHost(Self.member)))
        #expect(try server(Self.loopbackLines + rules).admitsUninspected(client: client, proxy: proxy) == passes)
    }

    @Test(arguments: 0..<2 as Range<UInt64>, [ProxyTrust.certified, .unavailable, .byAddress])
    func `whoever is admitted directly is admitted through a proxy, and a member's accounts gain no trust`(
        seed: UInt64, trust: ProxyTrust
    ) throws {
        var generator: RuleGenerator = RuleGenerator(
            seed: seed, addresses: ["all", "all", "0.0.0.0/0", "10.0.0.0/16", "10.0.1.0/24", "10.0.9.0/24", "10.0.9.50/32", "fd00::/8"])
        generator.methods += ["ldap ldapserver=a", "pam", "ident"]
        let member: IPHost = try #require(IPHost(Self.member))
        var admitted: Int = 0
        for _ in 0..<150 {
            let text: String = generator.file()
            let access: ServerAccess = try server(text, trust: trust)
            let proxy: ProxyAccess = ProxyAccess(server: access, proxyAddress: member)
            for client in ["10.0.9.50", "10.0.9.51", "10.0.1.7", "192.168.0.1", "fd00::1"].compactMap({ IPHost($0) }) {
                let passes: Bool = access.admitsUninspected(client: client, proxy: member)
                for direct in [true, false].flatMap({ RuleGenerator.attempts(from: client, isEncrypted: $0) }) {
                    var proxied: LoginAttempt = direct
                    proxied.address = member
                    let own: AccessRule? = rule(of: access.verdict(for: direct))
                    let asked: AccessRule? = rule(of: access.serverVerdict(for: proxied))
                    if let own, own.strength < .external, own.strength != .trust || trust != .unavailable {
                        admitted += 1
                        let used: AccessRule? =
                            switch proxy.decideInspected(direct) {
                            case .admitted(_, let serverRule), .refusedByServer(_, let serverRule, _): serverRule
                            default: nil
                            }
                        try #require(used?.isCertifiedTrust == true || used?.strength ?? .reject <= own.strength, "\(direct)\n\(text)")
                    }
                    if asked?.strength == .trust, trust != .byAddress {
                        try #require(rule(of: access.verdict(for: proxied))?.strength == .trust, "\(direct)\n\(text)")
                    }
                    if passes, direct.isEncrypted, let asked { try #require(own.map(asked.demandsAsMuch) == true, "\(direct)\n\(text)") }
                }
            }
        }
        #expect(admitted > 1000)
    }
}
