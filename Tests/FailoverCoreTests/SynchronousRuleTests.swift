import ClusterModel
import FailoverCore
import Testing

/// Which replicas a commit waits for (SE1, SE7, SE8).
@Suite struct SynchronousRuleTests {
    @Test func `quorum begins with the first replica that streams (SE1)`() {
        #expect(change(StateBench.serving().state, streaming: []) == nil)
        #expect(change(StateBench.serving().state, streaming: ["b"]) == begins(.quorum, rule(1, "a", ["b"], 1)))
        let begun = change(StateBench.serving().state, streaming: ["b", "c"])
        #expect(begun == begins(.quorum, rule(1, "a", ["b", "c"], 1)))
    }

    @Test func `nothing changes while a change is not settled, or nobody serves (SE2, SE9)`() {
        let bench = StateBench.serving()
        bench.must(.beginSyncChange(token: FencingToken(1), generation: 2, mode: .quorum, rule: rule(1, "a", ["b"], 1)))
        #expect(change(bench.state, streaming: ["b", "c"]) == nil)
        var nobody = StateBench.serving().state
        nobody.primary?.phase = .assigned
        #expect(change(nobody, streaming: ["b", "c"]) == nil)
    }

    @Test func `a change whose members fail before it is settled gives way to one that can end (SE7, D17)`() {
        // As after a failover: `b` serves, only `c` has to follow, and what `a` acknowledged counts until it does.
        var state = StateBench.synchronous().state
        state.synchronous.configured = .quorum
        state.synchronous.rules = [rule(0, "b", ["a", "c"], 1), rule(1, "a", ["b"], 1)]
        #expect(change(state, streaming: [], lost: ["b": 0, "c": 0], now: 2999) == nil)
        #expect(change(state, streaming: [], lost: ["b": 0, "c": 0], now: 3000) == begins(.quorum, rule(1, "a", [], 0), 3))
        #expect(change(state, streaming: ["c"], lost: ["b": 0], now: 3000) == begins(.quorum, rule(1, "a", ["c"], 1), 3))
        #expect(change(state, streaming: ["b", "c"], now: 3000) == nil, "a larger set can wait")
        // However often they fail: the list of rules has an end.
        state.synchronous.rules += [rule(1, "a", ["c"], 1), rule(1, "a", ["b"], 1)]
        #expect(change(state, streaming: ["c"], lost: ["b": 0], now: 3000) == begins(.quorum, rule(1, "a", [], 0), 3))
        state.synchronous.configured = nil
        #expect(change(state, streaming: ["c"], lost: ["b": 0], now: 3000) == begins(.quorum, rule(1, "a", ["b", "c"], 1), 3))
        state.synchronous.configured = .strict
        state.synchronous.mode = .strict
        let last = change(state, streaming: [], lost: ["b": 0, "c": 0], now: 3000)
        #expect(last == begins(.strict, rule(1, "a", ["b", "c"], 1), 3), "D20: strict never degrades")
    }

    @Test func `a lost member stays for degrade_after, then the rule goes on without it (SE7)`() {
        let state = StateBench.synchronous().state
        #expect(change(state, streaming: ["c"], lost: ["b": 0], now: 2999) == nil)
        #expect(
            change(state, streaming: ["c"], lost: ["b": 0], now: 3000) == begins(.quorum, rule(1, "a", ["c"], 1), 3))
    }

    @Test func `with nobody left quorum degrades, and auto and strict keep waiting (SE7, D20)`() {
        var state = StateBench.synchronous().state
        #expect(change(state, streaming: [], lost: ["b": 0, "c": 0], now: 3000) == nil)
        state.synchronous.configured = .quorum
        #expect(
            change(state, streaming: [], lost: ["b": 0, "c": 0], now: 3000) == begins(.quorum, rule(1, "a", [], 0), 3))
        state.synchronous.configured = .strict
        state.synchronous.mode = .strict
        #expect(change(state, streaming: [], lost: ["b": 0, "c": 0], now: 3000) == nil)
    }

    @Test func `D20: in mode auto the primary goes on alone only if the cluster has one node that commits may wait for`() {
        let edits: [(inout ClusterState) -> Void] = [
            { $0.nodes[name("c")] = nil }, { $0.nodes[name("c")]?.tags.nosync = true }, { $0.nodes[name("c")]?.standing = .refused },
        ]
        for edit in edits {
            var state = StateBench.synchronous().state
            edit(&state)
            #expect(change(state, streaming: [], lost: ["b": 0, "c": 0], now: 3000) == begins(.quorum, rule(1, "a", [], 0), 3))
        }
    }

    @Test func `D20: in mode auto a higher count degrades to one replica, and no further`() {
        var state = StateBench.synchronous().state
        (state.synchronous.wanted, state.synchronous.rules) = (2, [rule(1, "a", ["b", "c"], 2)])
        #expect(change(state, streaming: ["c"], lost: ["b": 0], now: 3000) == begins(.quorum, rule(1, "a", ["c"], 1), 3))
        #expect(change(state, streaming: [], lost: ["b": 0, "c": 0], now: 3000) == nil)
    }

    @Test func `D20: a new primary without followers waits for whichever replica comes first`() {
        var state = StateBench.synchronous().state
        func first() -> AckRule {
            SynchronousPolicy.initialRule(token: FencingToken(2), primary: rule(2, "b", [], 0).primary, followers: [], state: state)
        }
        #expect(first() == rule(2, "b", ["a", "c"], 1))
        state.nodes[name("c")] = nil
        #expect(first() == rule(2, "b", [], 0))
    }

    @Test(arguments: [("west", true), ("north", false)])
    func `SE14: in mode auto commits stay in the primary's site only if there is one other`(third: String, degrades: Bool) {
        var state = StateBench.synchronous().state
        state.nodes[name("d")] = record("d")
        for (node, site) in ["a": "east", "b": "east", "c": "west", "d": third] { state.nodes[name(node)]?.site = site }
        state.sitePolicy = state.sitePlacement.wantedPolicy(file: SiteSettings())
        #expect(change(state, streaming: ["b", "c"]) == begins(.quorum, rule(1, "a", ["c"], 1), 3))
        state.synchronous.rules = [rule(1, "a", ["c"], 1)]
        let local = begins(.quorum, rule(1, "a", ["b"], 1), 3)
        #expect(change(state, streaming: ["b"], lost: ["c": 0], now: 3000) == (degrades ? local : nil))
    }

    @Test(arguments: [("dr", 1), ("2nd, dr", 1), ("2 (a, b)", 2), (" any 3(a, b, c)", 3), ("FIRST 2 (\"a\", *)", 2)])
    func `AG17: an adopted server's standbys make the mode strict, with their count`(names: String, count: Int) {
        var settings = PolicySettings()
        settings.inheritedStandbys = InheritedStandbys(adoptedNames: names)
        #expect(settings.inheritedStandbys?.standbyNames(cluster: clusterID) == names)
        let state = StateBench.serving().state
        let policy = SynchronousPolicy.policyChange(state: state, reports: [:], settings: settings, now: stamp(0))
        #expect(policy == .setSyncPolicy(mode: .strict, wanted: count))
        #expect(InheritedStandbys(adoptedNames: " ") == nil)
    }

    @Test func `SE1: a file without a mode keeps the cluster's, and auto takes it back`() {
        var (state, settings) = (StateBench.synchronous().state, PolicySettings())
        state.synchronous.configured = .quorum
        #expect(SynchronousPolicy.policyChange(state: state, reports: [:], settings: settings, now: stamp(0)) == nil)
        settings.isSynchronousModeAutomatic = true
        let policy = SynchronousPolicy.policyChange(state: state, reports: [:], settings: settings, now: stamp(0))
        #expect(policy == .setSyncPolicy(mode: nil, wanted: 1))
    }

    @Test func `a member whose data were replaced or that lost its standing leaves at once (SE1)`() {
        var state = StateBench.synchronous().state
        state.nodes[name("b")]?.dataID = dataOf("b", life: 2)
        #expect(change(state, streaming: ["c"]) == begins(.quorum, rule(1, "a", ["c"], 1), 3))
        var diverged = StateBench.synchronous().state
        diverged.nodes[name("b")]?.standing = .diverged
        #expect(change(diverged, streaming: ["c"]) == begins(.quorum, rule(1, "a", ["c"], 1), 3))
    }

    @Test func `only ready replicas under the expected name, not tagged nosync, are members (SE7, D25)`() {
        var state = StateBench.serving().state
        state.synchronous.configured = .quorum
        state.nodes[name("b")]?.tags.nosync = true
        #expect(change(state, streaming: ["b", "c"]) == begins(.quorum, rule(1, "a", ["c"], 1)))
        var reports = reports(["b", "c"])
        reports[name("a")]?.report.facts?.server?.replicas = [
            StreamingReplica(applicationName: "walreceiver", state: "streaming", syncState: "async"),
            StreamingReplica(applicationName: applicationNameOf("c"), state: "catchup", syncState: "async"),
        ]
        guard let cluster = state.cluster, let primary = state.primary else { return }
        let found = SynchronousPolicy.streamingNodes(
            state: state, cluster: cluster, reports: reports, primary: primary, PolicySettings(), stamp(0))
        #expect(found.isEmpty)
    }

    @Test func `what the operator configured counts, and wanted is limited by the members (SE1)`() {
        var state = StateBench.serving().state
        state.synchronous.configured = .strict
        state.synchronous.wanted = 3
        #expect(change(state, streaming: ["b", "c"]) == nil, "D20: strict never asks for fewer than wanted")
        state.synchronous.configured = .quorum
        #expect(change(state, streaming: ["b", "c"]) == begins(.quorum, rule(1, "a", ["b", "c"], 2)))
        var off = StateBench.synchronous().state
        off.synchronous.configured = .off
        #expect(change(off, streaming: ["b", "c"]) == begins(.off, rule(1, "a", [], 0), 3))
    }

    @Test func `the standby names are a quorum, the placeholder or empty, never a star (SE1, D20)`() {
        let quorum = rule(1, "a", ["b", "c"], 1)
        let names = quorum.standbyNames(cluster: clusterID, mode: .quorum)
        #expect(names == "ANY 1 (\"\(applicationNameOf("b"))\", \"\(applicationNameOf("c"))\")")
        #expect(rule(1, "a", [], 0).standbyNames(cluster: clusterID, mode: .strict) == AckRule.placeholder)
        #expect(rule(1, "a", [], 0).standbyNames(cluster: clusterID, mode: .quorum) == "")
        #expect(quorum.standbyNames(cluster: clusterID, mode: .off) == "")
    }

    @Test func `the application name is unique per cluster and node, and fits 63 bytes (AG22, D25)`() {
        let long = name(String(repeating: "n", count: 63))
        #expect(applicationName(cluster: clusterID, node: long).utf8.count == 63)
        #expect(applicationNameOf("b") != applicationNameOf("c"))
        #expect(applicationNameOf("b") != applicationName(cluster: ClusterID(rawValue: 2), node: name("b")))
        #expect(applicationNameOf("b").hasPrefix("pgb_"))
        #expect(applicationNameOf("b").hasSuffix("_b"))
    }

    private func begins(_ mode: SynchronousMode, _ rule: AckRule, _ generation: UInt64 = 2) -> ClusterCommand {
        .beginSyncChange(token: FencingToken(1), generation: generation, mode: mode, rule: rule)
    }

    private func reports(_ streaming: [String]) -> [NodeName: TimedReport] {
        [name("a"): TimedReport(report: report("a", .primary, lsn: 900, replicas: streaming), at: stamp(0))]
    }

    private func change(
        _ state: ClusterState, streaming: [String], lost: [String: Int64] = [:], now: Int64 = 0
    ) -> ClusterCommand? {
        var lostSince: [NodeName: ClockStamp] = [:]
        for (node, since) in lost { lostSince[name(node)] = stamp(since) }
        return SynchronousPolicy.change(
            state: state, reports: reports(streaming), lostSince: lostSince, settings: PolicySettings(), now: stamp(now)
        )
    }
}
