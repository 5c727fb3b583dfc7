import ClusterModel
import FailoverCore
import Testing

@Suite struct UpstreamActivityTests {
    @Test(arguments: [true, false])
    func `PR1 only an upstream that answers, takes no writes and has shut down allows a promotion`(endsWithShutdown: Bool) {
        func check(_ answer: UpstreamAnswer) -> PromotionCheck? {
            UpstreamActivity.objection(answer: answer, endsWithShutdown: endsWithShutdown)?.check
        }
        let withoutWrites: PromotionCheck? = endsWithShutdown ? nil : .shutDown
        #expect(check(.writable) == .notWritable)
        #expect(check(.unknown("timeout")) == .shutDown)
        #expect(check(.standby) == withoutWrites)
        #expect(check(.notServing) == withoutWrites)
    }
}
