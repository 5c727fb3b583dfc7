import ClusterModel
import FoundationEssentials
import Operations
import OperationsKit
import Testing

@testable import HTTPAPI

/// What is answered without a token, and where a token may travel.
@Suite struct OpenRouteTests {
    private let remote = APIRequest.Peer.address("10.0.0.9")
    private let local = APIRequest.Peer.address("127.0.0.1")

    private func headers(_ authorization: String) -> [(name: String, value: String)] {
        [(name: "host", value: "node1:8080"), (name: "authorization", value: authorization)]
    }

    private func text(_ response: APIResponse) -> String { String(decoding: response.body, as: UTF8.self) }

    /// The paths that answer some method with anything but 401.
    private func openPaths(_ api: TestAPI, from peer: APIRequest.Peer) async -> Set<String> {
        var requests: [(method: String, path: String)] = Catalogue.names.map { ("POST", "/v1/operations/\($0)") }
        for route in RouteTable.all { requests += route.methods.map { ($0, route.template) } }
        var open: Set<String> = []
        for (method, path) in requests {
            if await api.send(method, path, peer: peer).status != 401 { open.insert(path) }
        }
        return open
    }

    @Test(arguments: [nil, "s3cret"] as [String?])
    func `Q05 probes are open to all, and the guide's reads to loopback`(token: String?) async {
        let probes = Set(Probes.routes.map(\.template) + ["/health", "/metrics", "/ui"])
        let reads = [
            "/raft/state", "/raft/peers", "/raft/directives", "/cluster", "/cluster/state", "/cluster/replication",
            "/cluster/health/history",
        ]
        #expect(await openPaths(TestAPI(token: token), from: remote) == probes)
        #expect(await openPaths(TestAPI(token: token), from: local) == probes.union(reads))
        #expect(await openPaths(TestAPI(token: token), from: .address("::1")) == probes.union(reads))
        #expect(await openPaths(TestAPI(token: token, protectReads: true), from: local) == probes)
    }

    @Test func `K10 beyond loopback a token in clear text is refused unread, and probes stay plain`() async {
        let api = TestAPI()
        for token in ["s3cret", "wrong"] {
            for (method, path) in [("POST", "/cluster/failover"), ("GET", "/cluster/state"), ("GET", "/health"), ("GET", "/nowhere")] {
                let response = await api.send(method, path, headers: headers("Bearer \(token)"), peer: remote, isEncrypted: false)
                #expect(response.status == 400 && text(response).contains("use https://node1:8080"), "\(path)")
            }
        }
        #expect(await api.gateway.submissions.isEmpty)
        #expect(api.log.lines.isEmpty)
        #expect(await api.send("GET", "/cluster/state", peer: remote, isEncrypted: false).status == 400)
        #expect(await api.send("GET", "/health", peer: remote, isEncrypted: false).status == 200)
        #expect(await api.send("GET", "/config", headers: headers("Bearer s3cret"), peer: local, isEncrypted: false).status == 200)
    }

    @Test func `Q04 the token may be the password of Basic authentication`() async {
        for (pair, status) in [("nagios:s3:cret", 200), (":s3:cret", 200), ("nagios:wrong", 403), ("nagios:", 403), ("s3cret", 401)] {
            let basic = headers("Basic " + Data(pair.utf8).base64EncodedString())
            #expect(await TestAPI(token: "s3:cret").send("GET", "/config", headers: basic, peer: remote).status == status, "\(pair)")
            #expect(await TestAPI(token: "s3:cret").send("GET", "/config", headers: basic, peer: remote, isEncrypted: false).status == 400)
        }
        #expect(await TestAPI().send("GET", "/config", headers: headers("Basic ?"), peer: remote).status == 401)
    }

    @Test func `H03 requests without a token do not lock out the token holders of their address`() async {
        let api = TestAPI()
        for _ in 0..<30 { #expect(await api.send("POST", "/cluster/failover", peer: local).status == 401) }
        #expect(await api.send("POST", "/cluster/failover", headers: headers("Bearer s3cret"), peer: local).status == 202)
    }

    @Test func `free text that can quote a setting or a command needs a token`() async {
        let api = TestAPI(
            example { view in
                view.directives[0].error = "MARKER"
                view.directives[0].params = ["cause": "MARKER"]
                let problem = Readiness.Problem(message: "MARKER", blocksRestart: false, blocksPromotion: false)
                for index in view.nodes.indices { view.nodes[index].readiness = Readiness(problems: [problem]) }
            })
        for path in ["/raft/directives", "/health"] {
            let open = text(await api.send("GET", path, peer: local))
            #expect(!open.contains("MARKER") && open.contains("need an API token"), "\(open)")
            #expect(text(await api.send("GET", path, headers: headers("Bearer s3cret"), peer: local)).contains("MARKER"))
        }
    }

    @Test func `K10 a token goes over plain HTTP to loopback only`() throws {
        for address in ["http://127.0.0.2:1", "http://[::1]:1", "http://localhost:1", "https://node1:1", "unix:///a"] {
            try Endpoint(address).requireSafeForToken()
        }
        for host in ["10.0.1.1", "node1", "127.0.0.1.example.org", "[fd00::1]"] {
            let error = #expect(throws: BastionError.self) { try Endpoint("http://\(host):8080").requireSafeForToken() }
            #expect(error?.hint?.contains("https://\(host):8080") == true)
        }
    }

    @Test func `K10 the client refuses before it connects`() async throws {
        try await withServer { bound, _ in
            // This address is not a loopback one, but leads to the test's server.
            let endpoint = Endpoint.http(host: "0.0.0.0", port: try #require(bound.api.first).port)
            let token = ClientSettings.Token(value: Array("s3cret".utf8), source: "test")
            let client = HTTPOperationInvoker(settings: ClientSettings(endpoints: [endpoint], token: token))
            let error = await #expect(throws: BastionError.self) { try await client.get("/config", timeout: .seconds(10)) }
            #expect(error?.code == .usage && error?.message.contains("would travel unencrypted") == true)
        }
    }
}
