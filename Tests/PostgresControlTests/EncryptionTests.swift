import ClusterModel
import Glibc
import Host
import PostgresTestKit
import Secrecy
import Testing
import Waiting

@testable import PostgresControl

/// AG24: PostgreSQL's own connections between nodes.
@Suite(.serialized, .timeLimit(.minutes(2)))
struct EncryptionTests {
    private static func certificate(in directory: String) throws -> ServerCertificate {
        let now = Int64(time(nil)) - 60
        let authority = try CertificateAuthority.make(name: "test", from: now, until: now + 86_400)
        let key = try PrivateKey.make()
        let leaf = try authority.issue(name: "node", names: ["127.0.0.1"], key: key, from: now, until: now + 86_400)
        let files = ServerCertificate(certificate: directory + "/node.crt", key: directory + "/node.key")
        try DurableFiles.write(leaf, to: files.certificate)
        try DurableFiles.write(key.revealed, to: files.key)
        return files
    }

    /// Whether somebody with the password gets in without TLS.
    private static func admitsPlain(_ node: TestNode) async throws -> Bool {
        let parameters = [
            ("host", "127.0.0.1"), ("port", "\(node.server.port)"), ("user", node.input.rewindUser), ("dbname", "postgres"),
            ("passfile", node.input.jobPassfile), ("sslmode", "disable"),
        ]
        switch await ConnectionTest.run(parameters.map { (key: $0.0, value: $0.1) }) {
        case .connected: return true
        case .refused(let state, _):
            #expect(state == "28000")
            return false
        case .unreachable(let reason): throw BastionError(.failed, reason)
        }
    }

    @Test func `replicas stream with TLS, and nobody gets in without it once it is enforced`() async {
        await #expect(processExitsWith: .success) {
            ServiceUser.become()
            let directory = TestDirectory("pgb-tls")
            defer { directory.remove() }
            let certificate = try EncryptionTests.certificate(in: directory.path)
            try await withNodes("node-1", "node-2", adjust: { $0.certificate = certificate }) { nodes in
                let (primary, replica) = (nodes[0], nodes[1])
                try await primary.bootstrap()
                #expect(primary.server.query("SHOW ssl") == "on")
                try await replica.join(primary)
                for node in nodes {
                    let isProven = await Eventually.holds { await node.adapter.facts().server?.encryption?.isProven == true }
                    let problem = await node.adapter.facts().server?.encryption?.problem ?? "none"
                    #expect(isProven, "problem: \(problem)")
                }
                #expect(await primary.adapter.facts().server?.replicas.map(\.isEncrypted) == [true])
                #expect(try await EncryptionTests.admitsPlain(primary))

                var source = primary.endpoint
                source.demandsTLS = true
                var following = replica.settings(following: primary)
                following.upstream = source
                following.enforcesTLS = true
                var serving = primary.settings()
                serving.enforcesTLS = true
                try await primary.perform(.applySettings(serving))
                try await replica.perform(.applySettings(following))
                let streams = await replica.streams()
                #expect(streams)
                #expect(replica.server.query("SHOW primary_conninfo")?.contains("channel_binding=require") == true)
                for node in nodes { #expect(try await !EncryptionTests.admitsPlain(node)) }
                // After a start the members are told before the settings are.
                let restarted = PostgresServer(primary.input)
                restarted.setMemberAddresses(["127.0.0.1", "127.0.0.2"])
                try await restarted.admitMembers()
                #expect(try await !EncryptionTests.admitsPlain(primary))

                // A copy insists on it as well.
                replica.server.stop()
                try await replica.perform(.clone(source: source, slot: replica.name.slotName))
                try await replica.perform(.prepareStandby(following))
                try await replica.start()
                let follows = await replica.catchesUp(with: primary)
                #expect(follows)
                #expect(await primary.adapter.facts().server?.replicas.map(\.isEncrypted) == [true])
            }
        }
    }

    @Test func `what somebody wrote about TLS himself stays`() async {
        await #expect(processExitsWith: .success) {
            ServiceUser.become()
            let directory = TestDirectory("pgb-tls")
            defer { directory.remove() }
            let certificate = try EncryptionTests.certificate(in: directory.path)
            try await withNodes("node-1", adjust: { $0.certificate = certificate }) { nodes in
                let node = nodes[0]
                try await node.bootstrap()
                #expect(node.server.query("SHOW ssl") == "on")
                try await node.perform(.applySettings(node.settings(parameters: ["ssl": "off"])))
                #expect(node.server.query("SHOW ssl") == "off")
                #expect(await node.adapter.facts().server?.encryption == EncryptionFacts(isOn: false))
                try await node.perform(.applySettings(node.settings()))
                #expect(node.server.query("SHOW ssl") == "on")
                #expect(node.server.query("ALTER SYSTEM SET ssl = off") != nil)
                try await node.perform(.applySettings(node.settings()))
                #expect(node.server.query("SHOW ssl") == "off")
                // Files that are gone keep no server from starting.
                #expect(node.server.query("ALTER SYSTEM RESET ssl") != nil)
                node.server.stop()
                unlink(certificate.key)
                try await node.perform(.prepareStandby(node.settings()))
                try await node.start()
                #expect(node.server.query("SHOW ssl") == "off")
            }
        }
    }

    @Test func `included files count as the operator's, and our own line does not`() throws {
        let directory = TestDirectory("pgb-conf")
        defer { directory.remove() }
        let file = directory.file("postgresql.conf")
        func mentions(_ text: String) throws -> Bool {
            try DurableFiles.write(text, to: file)
            return OperatorSettings.mention(["ssl"], in: file)
        }
        try DurableFiles.makeDirectory(directory.file("conf.d"))
        try DurableFiles.write("SSL on\n", to: directory.file("tls"))
        #expect(try !mentions("#ssl = on\nssl_ciphers = 'x'\nwork_mem = 1MB\n"))
        #expect(try mentions("  ssl= 'off' # off\n"))
        #expect(try mentions("include 'tls'\n") && mentions("include_if_exists = \(directory.file("tls"))\n"))
        #expect(try !mentions("include '\(directory.file("tls"))' \(LocalConfiguration.includeMark)\n"))
        #expect(try !mentions("include_dir 'conf.d'\ninclude 'missing'\ninclude 'postgresql.conf'\n"))
        try DurableFiles.write("ssl = on\n", to: directory.file("conf.d/tls.conf"))
        #expect(try mentions("include_dir 'conf.d'\n"))
    }

    @Test func `an sslmode that somebody chose stays`() {
        var input = PostgresSettingsInput(
            binDirectory: "/bin", dataDirectory: "/data", stateDirectory: "/state", socketDirectory: "/run", port: 1, listenAddresses: [],
            logFile: "/log")
        guard let node = NodeName("a") else { return }
        var endpoint = PostgresEndpoint(node: node, host: "h", port: 1)
        func mode() -> [String: String] { Dictionary(uniqueKeysWithValues: ConnectionText.security(endpoint, input)) }
        #expect(mode() == ["sslmode": "prefer"])
        endpoint.isOutside = true
        #expect(mode()["sslmode"] == "require" && mode()["channel_binding"] == "require")
        input.upstreamSSLMode = "disable"
        #expect(mode() == ["sslmode": "disable"])
        (endpoint.isOutside, endpoint.demandsTLS) = (false, true)
        #expect(mode()["sslmode"] == "require" && mode()["channel_binding"] == "require")
        input.sslMode = "verify-full"
        #expect(mode() == ["sslmode": "verify-full"])
    }
}
