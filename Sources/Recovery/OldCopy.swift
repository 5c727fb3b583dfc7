import BackupArchive
import ClusterModel
import ConfigFiles
import FailoverCore
import LocalNode
import NodeCore
import RaftCore
import RaftIO
import Telemetry

/// ST11: an older copy of the Raft directory was put back. It has forgotten votes and entries, so it takes part in nothing;
/// what happens instead depends on whether the cluster still lives.
package struct OldCopy: Sendable {
    package enum Outcome: Sendable {
        /// Moved aside; this node starts empty and asks a member to take it back.
        case rejoins([MemberProbe.Answer])
        /// Its state goes on as a new cluster of one, paused.
        case recovered(RestoreBootstrap.Outcome)
    }

    package let site: RecoverySite
    /// The operator put the copy there. Otherwise `raft.bootstrap` is a leftover, and the other members may only be down.
    let mayRecover: Bool
    package let log: @Sendable (LogLine.Level, String, [String: String]) -> Void

    package init(site: RecoverySite, mayRecover: Bool, log: @escaping @Sendable (LogLine.Level, String, [String: String]) -> Void) {
        (self.site, self.mayRecover, self.log) = (site, mayRecover, log)
    }

    /// Before the daemon opens its directory. nil: it is no older copy.
    package func resolve(_ store: StableIdentity, writes: UInt64) async throws(BastionError) -> Outcome? {
        let configuration = site.configuration
        let memory = GenerationFile(path: configuration.node.generationFile)
        let isOlder = try memory.knowsNewer(than: store, writes: writes)
        // A copy on a machine that lost everything: nothing here remembers this member. Only where a new cluster is asked for.
        let isUnknown = configuration.raft.bootstrap && store.generation > 0 && memory.isMissing
        guard isOlder || isUnknown, let cluster = store.clusterID else { return nil }
        let directory = try StoppedDirectory.open(site.directory)
        guard isOlder || directory.complete.membership.voters.count > 1 else { return nil }
        let answers = await MemberProbe(configuration: configuration).ask(site.otherMembers(in: directory.complete.state))
        let ours = answers.filter { $0.belongs(to: cluster) || $0.hello?.summary?.parentID == cluster }
        // Without a Raft leader the node waits, empty, and `status` says how to get a quorum.
        if let live = ours.first(where: { $0.hasLeader }) ?? (mayRecover && configuration.raft.bootstrap ? nil : ours.first) {
            guard isOlder else { return nil }
            try moveAside(told: "node \(live.name) is running")
            return .rejoins(ours)
        }
        // A member that answers without a leader may be one of a majority that is about to be there.
        guard configuration.raft.bootstrap, mayRecover || isUnknown, answers.allSatisfy({ $0.hello?.clusterID == nil }) else {
            guard isOlder else { return nil }
            throw refused(memory, store)
        }
        let outcome = try RecoverApply(site: site).recover(
            directory.complete.state, index: directory.lastIndex, time: try site.stamp(), warnings: [])
        log(
            .warn,
            "an older copy of the Raft directory was found and no member of its cluster answers: its state continues as cluster "
                + "\(outcome.clusterID.short), epoch \(outcome.epoch), paused",
            ["event": "raft.recovered", "moved_to": outcome.movedTo ?? "", "hint": outcome.next.dropFirst().joined(separator: "; ")])
        return .recovered(outcome)
    }

    private func moveAside(told: String) throws(BastionError) {
        let aside = site.swap.sibling("old-copy", try site.stamp().compact)
        let hold = try DirectoryHold(site.configuration.raft.dataDirectory)
        defer { withExtendedLifetime(hold) {} }
        try site.moveAside(to: aside)
        log(
            .warn, "an older copy of the Raft directory was moved aside; this node rejoins its cluster (\(told))",
            ["event": "raft.old_copy", "moved_to": aside])
    }

    private func refused(_ memory: GenerationFile, _ store: StableIdentity) -> BastionError {
        BastionError(
            .corrupt, "the Raft directory \"\(site.directory)\" is an older copy",
            detail: "rule ST11: it was last started as generation \(store.generation), this machine remembers a later one. A copy has "
                + "lost votes and entries, so it cannot participate, and no member with a Raft leader responds",
            hint: "if the cluster is intact, start it and retry, or run `pgbastion node reset`, then `pgbastion node rejoin` on a member; "
                + "if every other member is lost, run `pgbastion raft recover --apply`")
    }
}
