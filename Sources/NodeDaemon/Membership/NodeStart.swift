import ClusterModel
import ConfigFiles
import LocalNode
import NodeCore
import PatroniMigration
import RaftIO
import Recovery
import Telemetry

/// How a daemon starts: as the member that it was, by bootstrapping a cluster (K06), or by asking to be added to one.
package struct NodeStart: Sendable {
    private(set) var bootstraps: Bool = false
    /// Why `raft.bootstrap` is not followed on a node without Raft state.
    private(set) var bootstrapRefusal: String?
    /// The node was a member and lost its Raft state.
    private(set) var rejoins: Bool = false
    /// The node asks the members to add it.
    private(set) var joins: Bool = false
    /// Where members may be found, from the configuration and this machine's files.
    private(set) var knownAddresses: [MemberProbe.Address]

    /// Moves an older copy of the Raft directory aside (ST11); changes nothing else.
    package init(site: RecoverySite, logs: LogControl) async throws(BastionError) {
        let configuration: NodeConfiguration = site.configuration
        let files: MembershipFiles = MembershipFiles(configuration: configuration)
        var policy: BootstrapPolicy = files.bootstrapPolicy(configurationPath: site.configurationPath)
        let recorded: [MemberProbe.Address] = (files.record?.peers ?? []).map { .init(host: $0.host, port: $0.port) }
        knownAddresses = Array(Set(site.otherMembers(in: nil) + recorded))
        if site.swap.exists { policy.isRaftDirectoryEmpty = try site.swap.content().isEmpty }
        let stored: (identity: StableIdentity, writes: UInt64)? = try RaftLogStore.storedIdentity(in: site.directory)
        if let stored, stored.identity.clusterID != nil {
            let copy: OldCopy = OldCopy(site: site, mayRecover: policy.followsRecoveryProcedure, log: { logs.write($0, $1, $2) })
            if case .rejoins(let members)? = try await copy.resolve(stored.identity, writes: stored.writes) {
                knownAddresses += members.map(\.address)
                (rejoins, joins) = (true, true)
            } else if configuration.raft.bootstrap {
                logs.write(.info, "raft.bootstrap has no effect: there is Raft state already", ["event": "raft.bootstrap_ignored"])
            }
            return
        }
        if let refusal = OtherManagerCheck(configuration: configuration).refusal { throw refusal }
        joins = configuration.raft.join
        guard configuration.raft.bootstrap || policy.lastAction == .forced else { return }
        rejoins = files.record.map { $0.node == configuration.node.name } ?? (policy.refusal != nil)
        bootstrapRefusal = policy.refusal
        // In a migration, Patroni has just vouched for this primary, and load balancers are waiting for the API.
        let isTakenOver: Bool = policy.lastAction == .configured && MigrationRecord.load(for: configuration) != nil
        if bootstrapRefusal == nil, !isTakenOver {
            try await FoundingCheck.requireSupported(configuration)
            try await ParameterCheck.requireValid(configuration: configuration)
            let check: BootstrapCheck = BootstrapCheck(configuration: configuration)
            if let member = try await check.runningMember(at: knownAddresses, ignoresStrangers: policy.lastAction == .forced) {
                bootstrapRefusal = member.description
                rejoins = rejoins || member.expectsThisNode
            }
        }
        guard let bootstrapRefusal else {
            (bootstraps, rejoins, joins) = (true, false, false)
            if !isTakenOver { try AdoptedDurability.recordStandbys(configuration: configuration) }
            // `migrate patroni` has shown them.
            for change in isTakenOver ? [] : configuration.adoptionChanges ?? [] {
                logs.write(.info, "adoption: \(change)", ["event": "postgres.adoption_change"])
            }
            return
        }
        joins = joins || rejoins
        logs.write(
            .warn, "no second cluster is bootstrapped: \(bootstrapRefusal)",
            ["event": "raft.bootstrap_refused", "hint": "`pgbastion status` shows the next step"])
    }
}
