/// How soon clients write again after something failed, with the default configuration on a local network: the table of
/// docs/guarantees.md#budgets. `sandbox measure` and every test that times an outage hold it against these.
package enum OutageBudget: String, Sendable, CaseIterable {
    case postgresCrashed = "PostgreSQL crashed"
    case machineLost = "the primary's machine is lost"
    case leaderLostToo = "the same, and it was the Raft leader"
    case switchover = "switchover, after a checkpoint"

    package var milliseconds: Int64 {
        switch self {
        case .postgresCrashed: 1000
        case .machineLost: 4000
        case .leaderLostToo: 5500
        case .switchover: 800
        }
    }

    package var seconds: Double { Double(milliseconds) / 1000 }
}
