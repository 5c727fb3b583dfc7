import ClusterModel
import Testing

struct ReadinessTests {
    private func node(_ name: String, _ settings: [String: String]?) throws -> NodeView {
        var view = NodeView(name: try #require(NodeName(name)), host: "10.0.0.1", postgresPort: 5432, kind: .data)
        view.readiness = Readiness(settings: settings)
        return view
    }

    @Test func `differences name both values, and tell behavior from tuning`() throws {
        let primary = try node("node1", ["TimeZone": "Europe/Berlin", "archive_mode": "on", "work_mem": "8MB"])
        let replica = try node("node2", ["TimeZone": "Etc/UTC", "work_mem": "8MB", "shared_buffers": "1GB"])
        let found = SettingsComparison.differences(of: replica, from: primary)
        #expect(
            found.map(\.text) == [
                "TimeZone is Etc/UTC on node2, Europe/Berlin on node1", "archive_mode is the default on node2, on on node1",
                "shared_buffers is 1GB on node2, the default on node1",
            ])
        #expect(found.map(\.changesBehavior) == [true, true, false])
    }

    @Test func `unknown settings and a pending restart are no difference`() throws {
        var primary = try node("node1", ["max_connections": "200"])
        #expect(SettingsComparison.differences(of: try node("node2", nil), from: primary).isEmpty)
        primary.pendingRestartSettings = ["max_connections"]
        #expect(SettingsComparison.differences(of: try node("node2", ["max_connections": "300"]), from: primary).isEmpty)
    }

    @Test(arguments: ["port", "primary_conninfo", "recovery_min_apply_delay", "hba_file", "ssl_key_file", "synchronous_standby_names"])
    func `what belongs to one node is not compared`(name: String) {
        #expect(!SettingsComparison.isCompared(name: name))
    }

    @Test func `only a size that is larger than another replica's stops replay`() throws {
        let others = [try #require(NodeName("node3")): ["max_connections": 100, "max_replication_slots": 10, "wal_level": 1]]
        #expect(
            SettingsComparison.replayObstacle(candidate: ["max_connections": 300], otherReplicas: others)
                == "its max_connections is 300 but only 100 on node3, where replay would stop until a restart")
        let harmless = ["max_connections": 90, "max_replication_slots": 20, "wal_level": 2]
        #expect(SettingsComparison.replayObstacle(candidate: harmless, otherReplicas: others) == nil)
    }
}
