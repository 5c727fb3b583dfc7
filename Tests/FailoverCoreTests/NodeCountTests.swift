import ClusterModel
import FailoverCore
import Testing

/// Commits that wait for several replicas, or for named ones.
@Suite struct NodeCountTests {
    /// Five data nodes; node 1 serves, and the upgrade is finalized.
    private func state(_ mode: SynchronousMode, wanted: Int, members: [Int], required: Int) -> ClusterState {
        var state: ClusterState = Fixture.serving(5, mode: mode, members: members, required: required)
        state.cluster?.finalizedLevel = FeatureLevel.floor
        (state.synchronous.configured, state.synchronous.wanted) = (mode, wanted)
        return state
    }

    private func reports(streaming: [Int]) -> [NodeName: TimedReport] {
        [Fixture.name(1): TimedReport(report: Fixture.primaryReport(1, end: 900, replicas: streaming), at: Fixture.stamp(0))]
    }

    /// The next rule, when the members that do not stream have been lost for long.
    private func nextRule(_ state: ClusterState, streaming: [Int], namesStandbys: Bool = false) -> AckRule? {
        var settings = PolicySettings()
        settings.namesStandbys = namesStandbys
        let lost = Dictionary(uniqueKeysWithValues: (2...5).filter { !streaming.contains($0) }.map { (Fixture.name($0), Fixture.stamp(0)) })
        let command: ClusterCommand? = SynchronousPolicy.change(
            state: state, reports: reports(streaming: streaming), lostSince: lost, settings: settings, now: Fixture.stamp(5000))
        guard case .beginSyncChange(_, _, _, let rule) = command else { return nil }
        return rule
    }

    private func proposedCount(_ state: ClusterState, file count: Int?, streaming: [Int]) -> Int? {
        var settings = PolicySettings()
        settings.synchronousNodeCount = count
        let command: ClusterCommand? = SynchronousPolicy.policyChange(
            state: state, reports: reports(streaming: streaming), settings: settings, now: Fixture.stamp(0))
        guard case .setSyncPolicy(state.synchronous.configured, let wanted) = command else { return nil }
        return wanted
    }

    private func rule(_ members: [Int], _ required: Int) -> AckRule {
        Fixture.rule(token: 1, primary: 1, members: members, required: required)
    }

    @Test func `the count of the file is proposed`() {
        let cluster: ClusterState = state(.quorum, wanted: 1, members: [2, 3], required: 1)
        #expect(proposedCount(cluster, file: 2, streaming: [2]) == 2)
        #expect(proposedCount(cluster, file: nil, streaming: [2, 3]) == nil)
    }

    @Test func `D20 the count of strict mode rises with the replicas, and falls only by the file`() {
        let one: ClusterState = state(.strict, wanted: 1, members: [2], required: 1)
        #expect(proposedCount(one, file: 3, streaming: [2]) == nil)
        #expect(proposedCount(one, file: 3, streaming: [2, 3]) == 2)
        let three: ClusterState = state(.strict, wanted: 3, members: [2, 3, 4], required: 3)
        #expect(proposedCount(three, file: 3, streaming: []) == nil)
        #expect(proposedCount(three, file: 2, streaming: []) == 2)
    }

    @Test func `D20 with too few replicas quorum waits for those that are left, and strict for all`() {
        #expect(nextRule(state(.quorum, wanted: 2, members: [2, 3], required: 2), streaming: [3]) == rule([3], 1))
        #expect(nextRule(state(.strict, wanted: 2, members: [2, 3], required: 2), streaming: [3]) == nil)
        #expect(nextRule(state(.strict, wanted: 2, members: [2, 3], required: 2), streaming: [3, 5]) == rule([3, 5], 2))
    }

    @Test func `SE8 a new primary in strict mode acknowledges nothing with too few followers`() {
        func first(_ mode: SynchronousMode, followers: [Int]) -> AckRule {
            SynchronousPolicy.initialRule(
                token: FencingToken(1), primary: rule([], 0).primary, followers: rule(followers, 0).members,
                state: state(mode, wanted: 2, members: [], required: 0))
        }
        #expect(first(.strict, followers: [2]).standbyNames(cluster: Fixture.cluster, mode: .strict) == AckRule.placeholder)
        #expect(first(.strict, followers: [2, 3, 4]) == rule([2, 3, 4], 2))
        #expect(first(.quorum, followers: [2]) == rule([2], 1))
    }

    @Test func `SE7 no commit can miss the only node that may take over`() {
        var cluster: ClusterState = state(.quorum, wanted: 2, members: [4, 5], required: 2)
        for number in [3, 4, 5] { cluster.nodes[Fixture.name(number)]?.tags.nofailover = true }
        #expect(nextRule(cluster, streaming: [2, 3, 4, 5]) == rule([2, 4], 2))
    }

    @Test func `SE7 named standbys stay until they are lost`() {
        let all: ClusterState = state(.quorum, wanted: 1, members: [3, 4], required: 1)
        #expect(nextRule(all, streaming: [2, 3, 4], namesStandbys: true) == rule([3], 1))
        let named: ClusterState = state(.quorum, wanted: 1, members: [3], required: 1)
        #expect(nextRule(named, streaming: [2, 3, 4], namesStandbys: true) == nil)
        #expect(nextRule(named, streaming: [4], namesStandbys: true) == rule([4], 1))
    }

    @Test func `SE2 a replica has every commit only if every rule waits for it`() {
        var record = SynchronousRecord()
        record.mode = .quorum
        record.rules = [rule([2, 3], 2), rule([3, 4], 2)]
        #expect(record.alwaysConfirming == [Fixture.name(3)])
        record.rules = [rule([2, 3], 1), rule([3], 1)]
        #expect(record.alwaysConfirming.isEmpty)
    }
}
