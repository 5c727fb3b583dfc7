import ClusterModel
import Glibc
import Operations

/// `migrate step`.
package struct MigrationStepCommand: Sendable {
    let input: MigrateStepInput
    package let configurationPath: String

    package init(input: MigrateStepInput, configurationPath: String) { (self.input, self.configurationPath) = (input, configurationPath) }

    package var rehearsal: OperationRehearsal {
        let plan: String =
            switch input.step {
            case .check: "check that this node can be taken over; nothing is changed"
            case .pause: "pause Patroni on all nodes, which suspends automatic failover"
            case .takeOver: "stop and disable Patroni on this node, and start pgbastion; PostgreSQL keeps running"
            case .finish: "remove Patroni's marks from this node, after which it cannot be rolled back"
            case .rollBack: "stop and disable pgbastion on this node, restore PostgreSQL's configuration, and start Patroni"
            case .resume: "leave synchronous replication to Patroni" + (input.keepPaused == true ? "" : ", and resume it on all nodes")
            }
        return OperationRehearsal(OperationResult(text: plan), name: input.step.rawValue)
    }

    package func run() async throws(BastionError) -> OperationResult {
        guard input.keepPaused != true || input.step == .resume else { throw BastionError(.usage, "--keep-paused needs the step resume") }
        let site: MigrationSite = try MigrationSite(configurationPath: configurationPath)
        let outcome: String =
            switch input.step {
            case .check: try await TakeOver(site: site).check()
            case .pause: try await TakeOver(site: site).pause()
            case .takeOver: try await TakeOver(site: site).run()
            case .finish: try await TakeOver(site: site).finish()
            case .rollBack: try await RollBack(site: site).run()
            case .resume: try await RollBack(site: site).resume(keepsPause: input.keepPaused == true)
            }
        let data: JSONValue = ["node": .string(site.name), "step": .string(input.step.rawValue), "summary": .string(outcome)]
        return OperationResult(text: outcome, data: data, names: [site.name])
    }
}
