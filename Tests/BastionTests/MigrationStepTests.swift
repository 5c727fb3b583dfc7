import ClusterModel
import FailoverCore
import RaftIO
import Testing

@testable import LocalNode
@testable import PatroniMigration

/// The decisions of `migrate step`.
@Suite struct MigrationStepTests {
    private func value(_ text: String) throws -> JSONValue { try PatroniConfiguration.parse(Array(text.utf8), file: "value") }

    private func standbys(_ names: String..., required: Int) -> InheritedStandbys {
        InheritedStandbys(nodes: names.compactMap { NodeName($0) }, required: required)
    }

    private func hello(properties: [String: String]) throws -> PeerHello {
        PeerHello(
            clusterID: nil, epoch: 1, memberID: MemberID(rawValue: 1), nodeName: try #require(NodeName("a")),
            daemonIncarnation: DaemonIncarnation(rawValue: 1), featureLevel: 1, generation: 1, startID: 1, version: "1",
            properties: properties)
    }

    // MARK: Patroni's dynamic configuration

    @Test(arguments: ["quorum", "Quorum", "true", "'on'", "1"], 1...3)
    func `synchronous_mode comes back as it was, however often resume is interrupted`(mode: String, attempts: Int) throws {
        let before: JSONValue = try value("{ttl: 30, synchronous_mode: \(mode)}")
        var dynamic: JSONValue = before
        for _ in 0..<attempts { dynamic.patch(with: PatroniOverride.synchronousModeOff(in: dynamic).applyingPatch) }
        let off: PatroniOverride = .synchronousModeOff(in: dynamic)
        #expect(dynamic["synchronous_mode"] == .bool(false) && off.isPending && off.original.isSynchronousMode)
        dynamic.patch(with: off.restoringPatch)
        #expect(dynamic == before && !PatroniOverride.synchronousModeOff(in: dynamic).isPending)
    }

    @Test(arguments: ["{}", "{synchronous_mode: false}"])
    func `a mode that was off is not turned on`(dynamic: String) throws {
        let off: PatroniOverride = .synchronousModeOff(in: try value(dynamic))
        #expect(!off.isPending && !off.original.isSynchronousMode)
    }

    @Test func `a mode that the operator has set after an interruption stays`() throws {
        var dynamic: JSONValue = try value("{synchronous_mode: true, pgbastion_saved_synchronous_mode: quorum}")
        let off: PatroniOverride = .synchronousModeOff(in: dynamic)
        for patch in [off.applyingPatch, off.restoringPatch] { dynamic.patch(with: patch) }
        #expect(dynamic == ["synchronous_mode": .bool(true)])
    }

    @Test(arguments: ["{ttl: 30}", "{ttl: 30, pause: false}"])
    func `pause comes back as it was`(text: String) throws {
        let before: JSONValue = try value(text)
        var dynamic: JSONValue = before
        for _ in 0..<2 { dynamic.patch(with: PatroniOverride.pause(in: dynamic).applyingPatch) }
        #expect(dynamic["pause"] == .bool(true))
        dynamic.patch(with: PatroniOverride.pause(in: dynamic).restoringPatch)
        #expect(dynamic == before)
    }

    @Test func `no migration begins while a rollback has the mode turned off`() throws {
        var source: PatroniSource = PatroniSource(local: try value("bootstrap: {dcs: {synchronous_mode: quorum}}"))
        #expect(source.obstacles == [])
        source.dynamic.patch(with: PatroniOverride.synchronousModeOff(in: source.dynamic).applyingPatch)
        #expect(source.obstacles == [RollBack.unfinished])
    }

    // MARK: Synchronous standbys

    @Test func `a late replica records the standbys of the whole cluster, not those that Patroni still lists`() throws {
        var source: PatroniSource = PatroniSource(local: try value("bootstrap: {dcs: {synchronous_mode: on, synchronous_node_count: 2}}"))
        source.cluster = PatroniCluster(try value("members: [{name: b, role: replica}, {name: c, role: replica}]"))
        let all: InheritedStandbys = standbys("a", "b", "c", required: 2)
        let member: PeerHello = try hello(properties: [MigrationRecord.standbysProperty: MembershipFiles.json(of: all)])
        #expect(MigrationRecord.standbys(local: source.inheritedStandbys, member: member) == all)
        #expect(MigrationRecord.standbys(local: source.inheritedStandbys, member: nil) == standbys("b", "c", required: 1))
    }

    @Test func `a rollback after a switchover holds the other nodes that may be synchronous`() throws {
        func held(_ synchronous: String, nodes: String = "{name: a}, {name: b}, {name: c}") throws -> InheritedStandbys? {
            RollBack.standbysInForce(state: try value("{synchronous: {\(synchronous)}, nodes: [\(nodes)]}"), primary: "c")
        }
        #expect(try held("mode: strict, required: 2") == standbys("a", "b", required: 2))
        #expect(try held("mode: quorum, required: 0") == standbys("a", "b", required: 1), "a degraded rule is not held")
        #expect(try held("mode: 'off', required: 0") == nil)
        let unfit: String = "{name: w, role: witness}, {name: b, tags: {nosync: true}}, {name: c}"
        #expect(try held("mode: quorum, required: 2", nodes: unfit + ", {name: a}") == standbys("a", required: 1))
        #expect(try held("mode: quorum, required: 1", nodes: unfit) == nil)
    }

    // MARK: Joining

    @Test func `a take-over stops waiting when the cluster has lost its leader, but not during one election`() throws {
        let led: PeerHello = try hello(properties: [PeerHello.leaderProperty: "yes"])
        let leaderless: PeerHello = try hello(properties: [PeerHello.leaderProperty: ""])
        var watch: JoinWatch = JoinWatch()
        let givesUp: [Bool] = [[led], [], [leaderless, led], [leaderless], []].map { watch.observe(state: nil, members: $0) != nil }
        #expect(givesUp == [false, false, false, false, true])
    }

    @Test(arguments: [(RollBack.pauseReason, true), ("maintenance", false)])
    func `a take-over stops waiting when the cluster is paused for a rollback`(reason: String, givesUp: Bool) throws {
        var watch: JoinWatch = JoinWatch()
        let members: [PeerHello] = [try hello(properties: [PeerHello.leaderProperty: "yes"])]
        let obstacle: String? = watch.observe(state: ["paused": ["reason": .string(reason)]], members: members)
        #expect((obstacle != nil) == givesUp)
    }
}
