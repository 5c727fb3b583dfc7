import ClusterModel
import FailoverCore
import NodeCore
import RaftCore

/// PR7: one machine of a healthy cluster never returns, and the others must serve without it.
enum SimMachineLoss {
    static func run(in sim: Simulation) {
        guard let state = sim.leaderState, let primary = sim.primary, state.sortedNodes.count >= 3, state.paused == nil,
            sim.leader?.daemon.look({ $0.raft.membership.voters.count }) == state.sortedNodes.count,
            let other = sim.random.pick(sim.machines.filter(\.isWanted))
        else { return }
        let lost = sim.random.chance(0.6) ? primary : other
        guard lost !== primary || hasProvenSuccessor(state, in: sim) else { return }
        sim.tell("\(lost.name) is lost for good")
        sim.mark("machine lost for good")
        // In half of the runs nobody can tell at first whether it is the machine or the network.
        let outage = sim.random.chance(0.5) ? sim.random.time(500...8000) : 0
        if outage > 0 { for machine in sim.machines { sim.network.isolate(machine.index) } }
        lost.destroy()
        sim.run(for: outage)
        sim.network.healAll()
        let lostAt = sim.now
        let serves = sim.run(atMost: SimRun.recoveryLimit + 2 * milliseconds(sim.plan.recoveryTime?.upperBound ?? 0)) {
            guard let next = sim.primary, next.postgres.isWritable else { return false }
            // D20: strict mode may have too few replicas left.
            return state.synchronous.mode == .strict || next.client.lastAcknowledgedAt > lostAt
        }
        guard serves, let next = sim.primary else { return sim.violate("CH13", "no service without \(lost.name): \(sim.complaint ?? "")") }
        sim.judgeCommits(on: next)
    }

    private static func hasProvenSuccessor(_ state: ClusterState, in sim: Simulation) -> Bool {
        // SE1: a replica that was cloned a moment ago cannot vouch for its former data.
        let members = state.synchronous.rules.flatMap(\.members)
        guard members.allSatisfy({ sim.machine($0.node)?.postgres.files.dataID == $0.dataID }) else { return false }
        let replicas = state.dataNodes.filter { $0.name != state.primary?.node }
        return !replicas.isEmpty && replicas.allSatisfy { !$0.tags.nofailover } && (state.synchronous.current?.required ?? 0) > 0
    }
}
