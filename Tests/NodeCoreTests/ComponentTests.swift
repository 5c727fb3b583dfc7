import ClusterModel
import FailoverCore
import Testing

@testable import NodeCore

struct ComponentTests {
    private let primary = MemberID(rawValue: 1)
    private let other = MemberID(rawValue: 2)

    private func at(_ seconds: Int) -> ClockStamp { ClockStamp(raw: 0).advanced(by: .seconds(seconds)) }

    @Test func `a relay serves only its holder and is forgotten after three seconds (D4)`() {
        var relay = LeaseRelayTracker()
        relay.record(holder: primary, through: other, now: at(0))
        #expect(relay.member(reaching: primary, now: at(3)) == other)
        #expect(relay.member(reaching: other, now: at(3)) == nil)
        #expect(relay.member(reaching: primary, now: at(4)) == nil)
    }

    @Test func `a machine stop replaces a daemon stop and keeps the agent from starting a server`() {
        var shutdown = ShutdownCoordinator(member: primary)
        let daemonStops = [1, 2].map { shutdown.beginDaemonStop(holdID: $0, holdMilliseconds: 1000, now: at(0)) }
        #expect(daemonStops == [true, false] && shutdown.allows(.startStandby))
        let machineStops = [3, 4].map { shutdown.beginMachineStop(holdID: $0, now: at(1)) }
        #expect(machineStops == [true, false] && !shutdown.allows(.startStandby))
        #expect(shutdown.allows(.watchClosely))
    }

    @Test func `a split brain is logged and broadcast once (DE8)`() {
        var tracker = DecisionTracker()
        var decision = PolicyDecision()
        decision.splitBrain = true
        tracker.record(decision)
        var effects: [NodeEffect] = []
        let broadcasts = [tracker.enforceLatest(effects: &effects), tracker.enforceLatest(effects: &effects)]
        #expect(broadcasts == [true, false] && effects.count == 1)
        tracker.endLeading()
        #expect(!tracker.latest.splitBrain, "a later term would refuse logins until its first decision")
    }
}
