import ClusterModel
import HTTPAPI
import Operations
import Testing

/// What `api.patroni_compatibility` changes, and what it leaves. `Tests/Patroni/test_patroni_clients.py` asks the real clients.
@Suite struct PatroniCompatibilityTests {
    /// node3, a replica that is 1.2 MiB behind, answers.
    private func replica(setting: Bool = true, _ change: (inout ClusterView) -> Void = { _ in }) -> TestAPI {
        let gateway = example { view in
            view.node = ExampleCluster.name("node3")
            view.primary?.leaseRemainingSeconds = nil
            change(&view)
        }
        return TestAPI(gateway, patroniCompatibility: setting)
    }

    private func members(_ field: String, _ api: TestAPI) async throws -> [JSONValue?] {
        try await api.json("GET", "/cluster")["members"]?.elements?.map { $0[field] } ?? []
    }

    @Test(arguments: [true, false])
    func `X13 the released answers stay until the file says otherwise`(isCompatible: Bool) async throws {
        let api: TestAPI = replica(setting: isCompatible) { $0.history[0].parent = TimelineID(1) }
        #expect(try await members("role", api).last == .string(isCompatible ? "quorum_standby" : "replica"))
        #expect(try await api.json("GET", "/patroni")["patroni"]?["version"] == .string(isCompatible ? "4.1.5" : "1.2.0"))
        #expect(try await (api.json("GET", "/config")["captured_at"] == nil) == isCompatible)
        #expect(try await (api.json("GET", "/history").elements?.first?.elements?.first?.integer == 1) == isCompatible)
        #expect(await api.send("GET", "/replica?tag_dc=east").status == (isCompatible ? 503 : 200))
    }

    @Test func `E07 GET health changes its meaning only when the file asks for it`() async {
        for (setting, status) in [(false, 503), (true, 200)] {
            let api: TestAPI = replica(setting: setting) { $0.health.status = "no_quorum" }
            #expect(await api.send("GET", "/health").status == status)
            #expect(await api.send("OPTIONS", "/health").status == 200)
        }
        #expect(await replica { $0.nodes[2].state = "stopped" }.send("OPTIONS", "/health").status == 503)
    }

    @Test func `X09 only a replica that has every commit passes as synchronous`() async throws {
        for (named, paths) in [(nil, ["/quorum"]), (["node3"], ["/sync"]), (["node2"], ["/async"])] as [([String]?, [String])] {
            let api: TestAPI = replica { $0.synchronous.namedStandbys = named?.map(ExampleCluster.name) }
            for path in ["/quorum", "/sync", "/async"] {
                #expect(await api.send("OPTIONS", path).status == (paths.contains(path) ? 200 : 503), "\(path)")
            }
        }
    }

    @Test func `X09 a replica is offered without a stream, unless the query, a tag or a drain says otherwise`() async {
        let idle: TestAPI = replica { ($0.nodes[2].streaming, $0.nodes[2].inRotation, $0.nodes[2].state) = (false, false, "catching_up") }
        #expect(await idle.send("GET", "/replica").status == 200)
        #expect(await idle.send("GET", "/replica?replication_state=streaming").status == 503)
        #expect(await idle.send("GET", "/readiness").status == 503)
        #expect(await replica { $0.nodes[2].drained = true }.send("GET", "/replica").status == 503)
        #expect(await replica().send("GET", "/replica?lag=1229kB").status == 200, "1kB is 1024 bytes")
        #expect(await replica().send("GET", "/replica?lag=1228kB").status == 503)
    }

    @Test func `X09 tags select among readers, and never the primary`() async throws {
        var tags = NodeTagValues()
        (tags.custom, tags.clonefrom) = (["dataCenter": "east"], true)
        let api: TestAPI = replica { $0.nodes[2].tags = NodeTagsView(file: tags, ordered: nil) }
        #expect(await api.send("GET", "/replica?tag_dataCenter=east&tag_clonefrom=true&tag_nosync=false").status == 200)
        #expect(await api.send("GET", "/read-only?tag_dataCenter=west").status == 503)
        let shown: JSONValue? = try await api.json("GET", "/patroni")["tags"]
        #expect(shown?["dataCenter"] == .string("east") && shown?["clonefrom"] == .bool(true))
        #expect(await TestAPI(patroniCompatibility: true).send("GET", "/primary?tag_dataCenter=west").status == 200)
    }

    @Test func `X13 a stopped member has an unknown lag, and a silent one is not listed`() async throws {
        let api: TestAPI = replica { ($0.nodes[1].state, $0.nodes[2].state, $0.nodes[2].streaming) = ("unreachable", "fenced", false) }
        #expect(try await members("state", api) == [.string("running"), .string("stopped")])
        #expect(try await members("lag", api).last == .string("unknown"))
    }
}
