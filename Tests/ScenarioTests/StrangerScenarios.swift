import ClusterModel
import Host
import PostgresControl
import RaftIO
import Testing

@testable import LocalNode
@testable import LocalSandbox
@testable import NodeDaemon

extension ScenarioTests.ThreeNodes {
    /// RA22: who speaks the members' protocol and does not know the secret, at real daemons.
    @Suite(.serialized) struct Strangers {
        @Test(arguments: [nil, "another secret", "the API token"])
        func `a caller without the secret orders nothing and reads nothing, whoever it claims to be`(secret: String?) async throws {
            let sandbox = try await closedCluster()
            let node = sandbox.layout.nodes[0]
            let stolen = try #require(memberID(knownTo: node, of: sandbox))
            let caller = try makeCaller(stolen, secret: secret == "the API token" ? sandbox.layout.token : secret)
            let metadata = RequestMetadata(requestID: try #require(RequestID("stranger")), actor: "nobody")
            let victim = try #require(NodeName("node2"))
            let questions: [PeerQuestion] = [
                .secrets(stolen), .change(.pause(forSeconds: nil, reason: "test"), metadata),
                .change(.removePeer(name: victim, force: true), metadata), .change(.failover(to: nil, allowDataLossBytes: nil), metadata),
            ]
            for target in sandbox.layout.nodes {
                for question in questions {
                    let error = await #expect(throws: BastionError.self) {
                        try await caller.request(
                            host: "127.0.0.1", port: target.raftPort, payload: PeerCoding.encode(question), timeout: .seconds(5))
                    }
                    #expect(error?.code == .forbidden, "\(question) at \(target.name): \(String(describing: error))")
                }
                await #expect(throws: BastionError.self) {
                    try await caller.probe(host: "127.0.0.1", port: target.raftPort, timeout: .seconds(5))
                }
            }
            await caller.stop()
            try await sandbox.settled()
        }

        @Test func `replication is encrypted, and the members have one authority`() async throws {
            let sandbox = try await closedCluster()
            let nodes = sandbox.layout.nodes
            try await sandbox.wait("the end of replication without TLS", seconds: 60) {
                let events = ClientProgram.run("audit list --all -n 1000 -o json", on: nodes[0], of: sandbox)
                return events.output.contains("servers admit the service roles by TLS only")
            }
            let question = """
                SELECT count(*) || ' ' || bool_and(ssl) FROM pg_stat_replication JOIN pg_stat_ssl USING (pid) WHERE usename = 'replicator'
                """
            let primary = try await sandbox.primary()
            #expect(try SimpleQuery.column(question, on: sandbox.adminConnection(primary)) == ["2 true"])
            let authorities = nodes.map { Files.text(of: sandbox.layout.stateDirectory($0) + "/certificates/authority.crt") }
            #expect(authorities[0] != nil && Set(authorities).count == 1)
        }

        private func closedCluster() async throws -> Sandbox {
            let sandbox = try await SuiteCluster.required().sandbox()
            try await sandbox.settled()
            return sandbox
        }

        /// The id of another member that `node` knows.
        private func memberID(knownTo node: SandboxNode, of sandbox: Sandbox) -> MemberID? {
            let text = Files.text(of: sandbox.layout.stateDirectory(node) + "/members.json") ?? ""
            return text.split(separator: "\"").lazy.filter { $0.count == 32 }.compactMap { MemberID(String($0)) }.first
        }

        private func makeCaller(_ member: MemberID, secret: String?) throws -> PeerTransport {
            var settings = TransportSettings(bindHosts: [], port: 0)
            settings.keys = secret.map { MemberKeys(secrets: [Secret($0)]) }
            let name = try #require(NodeName("node2"))
            let daemon = DaemonIncarnation(rawValue: .random(in: 1 ... .max))
            let transport = PeerTransport(
                settings: settings,
                handlers: TransportHandlers(
                    hello: {
                        PeerHello(
                            clusterID: nil, epoch: 1, memberID: member, nodeName: name, daemonIncarnation: daemon,
                            featureLevel: FeatureLevel.supported, generation: 1, startID: 1, version: "1.0.0")
                    }, admit: { _, _ in .accept }, onMessage: { _, _ in }, onRequest: { _, _ in [] }))
            try transport.start()
            return transport
        }
    }
}
