import ClusterModel
import Testing

@testable import FailoverCore

@Suite struct GuardReplacementTests {
    @Test func `LE5 a guard is replaced only while another node serves and no operation runs`() {
        let replica = AgentBench("c")
        replica.bServesTimeline3(fork: 900)
        #expect(replica.context.mayReplaceGuard)
        replica.context.state.operation = operation("op", .switchover, from: "b", to: "c", fromToken: 2, ballot: 3)
        #expect(!replica.context.mayReplaceGuard)

        let appointed = AgentBench("b")
        appointed.assignedToB()
        appointed.context.state.operation = nil
        #expect(!appointed.context.mayReplaceGuard)
        appointed.context.state.primary?.phase = .serving
        #expect(!appointed.context.mayReplaceGuard)
    }
}
