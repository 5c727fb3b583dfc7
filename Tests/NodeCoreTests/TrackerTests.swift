import ClusterModel
import FailoverCore
import Testing

@testable import NodeCore

struct TrackerTests {
    private func at(_ seconds: Int) -> ClockStamp { ClockStamp(raw: 0).advanced(by: .seconds(seconds)) }

    @Test func `a write that stalls behind a finished one is noticed (RA18)`() {
        var detector = StallDetector()
        detector.recordWrite(number: 1, now: at(0))
        detector.recordWrite(number: 2, now: at(1))
        detector.recordPersisted(through: 1)
        #expect(!detector.isDiskStalled(at: at(2)) && detector.isDiskStalled(at: at(3)))
        detector.recordPersisted(through: 2)
        #expect(!detector.hasPendingWrite)
    }

    @Test func `a pause delays the policy only if it is long, and for no longer than it has lasted or a lease (RA18)`() {
        var detector = StallDetector()
        detector.recordWakeUp(scheduledAt: at(0), lease: .seconds(15), now: at(0).advanced(by: .milliseconds(500)))
        #expect(detector.allowsPolicy(at: at(1)))
        detector.recordWakeUp(scheduledAt: at(2), lease: .seconds(15), now: at(5))
        #expect(!detector.allowsPolicy(at: at(7)) && detector.allowsPolicy(at: at(8)))
        detector.recordWakeUp(scheduledAt: at(10), lease: .seconds(15), now: at(100))
        #expect(!detector.allowsPolicy(at: at(114)) && detector.allowsPolicy(at: at(115)))
    }

    @Test func `only a long pause delays the replacement of a primary that has stopped (RA18)`() throws {
        var stopped = NodeReport(node: try #require(NodeName("node1")), memberID: MemberID(rawValue: 1), version: "1")
        stopped.guardStatus = GuardStatus(incarnation: GuardIncarnation(rawValue: 1))
        var detector = StallDetector()
        detector.recordWakeUp(scheduledAt: at(0), lease: .seconds(15), now: at(2))
        #expect(detector.allowsPolicy(at: at(2), primary: stopped) && !detector.allowsPolicy(at: at(2)))
        #expect(detector.allowsPolicy(at: at(2), isPromoting: true), "commits wait until the promotion is recorded")
        detector.recordWakeUp(scheduledAt: at(5), lease: .seconds(15), now: at(8))
        #expect(!detector.allowsPolicy(at: at(8), primary: stopped))
    }

    @Test func `the same refusal is recorded again in a later incident (PR8)`() {
        var throttle = RefusalThrottle()
        let first = [0, 3, 6].map { throttle.admitPolicyRefusal("no candidate", now: at($0)) }
        throttle.clearPolicyRefusal()
        let second = [60, 63, 66].map { throttle.admitPolicyRefusal("no candidate", now: at($0)) }
        #expect(first == [false, true, false] && second == first)
    }

    @Test func `of requests with one id the latest is found`() {
        var tracker = RequestTracker()
        tracker.record(.snapshot, id: 0, metadata: RequestMetadata(requestID: requestID("a"), actor: "ann"))
        tracker.record(.snapshot, id: 0, metadata: RequestMetadata(requestID: requestID("b"), actor: "bob"))
        #expect(tracker.remove(id: 0)?.metadata.actor == "bob")
    }
}
