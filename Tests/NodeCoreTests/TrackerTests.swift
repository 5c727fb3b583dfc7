import ClusterModel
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
