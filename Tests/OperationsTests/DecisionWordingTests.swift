import Testing

@testable import Operations

@Suite struct DecisionWordingTests {
    @Test func `stored decisions are shown in the manual's terms`() {
        let assigned: String = "node2 is appointed with token 42, timeline 6, basis expired, nothing is lost"
        #expect(
            DecisionWording.shown(assigned, kind: "primary.assigned")
                == "node2 is being promoted with fencing token 42, timeline 6, basis expired, no synchronous commit lost")
        #expect(DecisionWording.shown("expiry waits for 3000 ms", kind: "lease.settled") == "lease timeout is now 3000 ms")
    }

    @Test func `an operator's reason in another kind of decision is left alone`() {
        let paused: String = "automatic failover is paused: token is given up until the move is planned for May"
        #expect(DecisionWording.shown(paused, kind: "failover.paused") == paused)
    }
}
