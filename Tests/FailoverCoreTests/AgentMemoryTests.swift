import ClusterModel
import Testing

@testable import FailoverCore

struct AgentMemoryTests {
    @Test func `SE3 a pledge keeps the old token from serving again until its ballot is a token`() {
        var (memory, state): (AgentMemory, ClusterState) = (AgentMemory(), AgentBench("a").context.state)
        state.lastToken = FencingToken(1)
        #expect(memory.mayServeAgain(token: FencingToken(1), in: state))
        memory.pledge.request(ballot: FencingToken(2), fetch: nil)
        #expect(!memory.mayServeAgain(token: FencingToken(1), in: state))
        state.lastToken = FencingToken(2)
        #expect(memory.mayServeAgain(token: FencingToken(2), in: state))
    }

    @Test func `LE10 a released token never serves again, and a later one may`() {
        var (memory, state): (AgentMemory, ClusterState) = (AgentMemory(), AgentBench("a").context.state)
        state.lastToken = FencingToken(2)
        memory.releasedToken = FencingToken(1)
        #expect(!memory.mayServeAgain(token: FencingToken(1), in: state))
        #expect(memory.mayServeAgain(token: FencingToken(2), in: state))
    }
}
