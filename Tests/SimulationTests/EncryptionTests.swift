import ClusterModel
import FailoverCore
import SimulationKit
import Testing

/// AG24: streams begin anew when the cluster decides to encrypt them.
@Suite struct EncryptionTests {
    @Test func `a quiet cluster gets there, and keeps its primary`() {
        var plan = SimPlan.calm(1)
        plan.encrypts = true
        let sim = Simulation(plan)
        #expect(sim.bringUp(), "\(sim.complaint ?? "")")
        let token = sim.leaderState?.lastToken
        #expect(sim.run(atMost: seconds(40)) { sim.checks.newestState.encryption == .enforced })
        #expect(sim.checks.violation == nil)
        #expect(sim.checks.newestState.lastToken == token)
    }
}
