import BackupArchive
import ClusterModel
import ConfigFiles
import FailoverCore
import Glibc
import Host
import LocalNode
import NodeCore
import Operations
import PostgresControl
import RaftCore
import RaftIO

/// `node reset`: the Raft directory is moved aside and an empty one made; PostgreSQL's data is not touched.
package struct NodeReset: Sendable {
    package struct Plan: Sendable {
        /// nil: the directory is empty, there is nothing to do.
        package var movesTo: String?
        package var purges: [String]
        package var cluster: ClusterID?
        package var lastIndex: UInt64?
        /// The next start creates a new cluster.
        package var bootstraps = false
    }

    let site: RecoverySite

    package init(site: RecoverySite) { self.site = site }

    /// Changes nothing.
    package func plan(_ input: ResetInput) async throws(BastionError) -> Plan {
        try site.requireStopped()
        try DirectorySwap.refuseUnfinished(site.directory)
        let time = try site.stamp()
        var plan = Plan(movesTo: nil, purges: try purges(input.purgeOlder?.duration, now: time), cluster: nil, lastIndex: nil)
        plan.bootstraps = input.bootstrap == true
        guard site.swap.exists else { return plan }
        let content = try site.swap.content()
        guard !content.isEmpty else { return plan }
        plan.movesTo = site.swap.sibling("reset", time.compact)
        if let directory = try readable() {
            (plan.cluster, plan.lastIndex) = (directory.clusterID, directory.lastIndex.rawValue)
            if !input.passesOver("only_voter") { try checkOnlyVoter(directory) }
            try await checkStillVoter(directory, input)
        }
        return plan
    }

    /// nil for a directory that cannot be read: to move that aside is what this command is for.
    private func readable() throws(BastionError) -> StoppedDirectory? {
        do throws(BastionError) { return try StoppedDirectory.open(site.directory) } catch {
            guard error.code == .corrupt || error.code == .notFound else { throw error }
            return nil
        }
    }

    private func checkOnlyVoter(_ directory: StoppedDirectory) throws(BastionError) {
        let voters = directory.complete.membership.voters.map(\.rawValue)
        guard voters == [directory.identity.memberID.rawValue] else { return }
        throw BastionError(
            .onlyVoter, "node \"\(site.node)\" is the only voter of its cluster", detail: "No other copy of the cluster's state is left.",
            hint: "`pgbastion backup --offline` saves it first; `--override only_voter` resets it anyway",
            checks: [FailedCheck(id: "only_voter", overridable: true)])
    }

    private func checkStillVoter(_ directory: StoppedDirectory, _ input: ResetInput) async throws(BastionError) {
        let own = directory.identity.memberID.description
        let answers = await MemberProbe(configuration: site.configuration).ask(site.otherMembers(in: directory.committed.state))
        let alive = answers.first { answer in
            answer.belongs(to: directory.clusterID) && answer.hasLeader
                && (answer.hello?.properties[PeerHello.membersProperty] ?? "").split(separator: ",").contains(own[...])
        }
        if let alive {
            throw refusal(
                .preconditionFailed, "still_voter",
                "node \"\(site.node)\" is still a member of the running cluster, as \"\(alive.name)\" says",
                hint: "run `pgbastion peer remove \(site.node)` on \(alive.name) first")
        }
        // A member that cannot be understood may be the one that would have said so. Other clusters are no doubt here: this node may
        // be about to join one.
        guard !input.passesOver("member_unclear") else { return }
        try MemberSurvey.refuse(
            MemberSurvey(answers: answers, cluster: directory.clusterID, members: []).doubts, "or add --override member_unclear")
    }

    private func purges(_ age: Duration?, now: WallTime) throws(BastionError) -> [String] {
        guard let age else { return [] }
        let oldest = WallTime(seconds: now.seconds - age.components.seconds).compact
        var paths: [String] = []
        for kind in ["reset", "undone", "old-copy"] {
            paths += try site.swap.siblings(kind).filter { ($0.split(separator: "-").last.map(String.init) ?? oldest) < oldest }
        }
        return paths.filter(TreeDeleter.owns)
    }

    /// K06: before the directory is emptied, so that an interrupted reset never looks like the guide's forced bootstrap.
    private func recordReset(bootstraps: Bool) throws(BastionError) {
        let directory = site.configuration.node.stateDirectory
        if !Files.isReachable(directory) {
            guard bootstraps else { return }
            try StagedDirectory.makeEmpty(directory, owner: site.owner)
        }
        let files = MembershipFiles(configuration: site.configuration)
        // A node that has never started keeps the permission of `config init --bootstrap`.
        guard bootstraps || files.bootstrapPolicy(configurationPath: site.configurationPath).lastAction != .configured else { return }
        try files.save(action: bootstraps ? .forced : .reset)
    }

    /// - Returns: Where the old directory is now.
    package func carryOut(_ plan: Plan) throws(BastionError) -> String? {
        let hold = try site.hold()
        defer { withExtendedLifetime(hold) {} }
        do throws(BastionError) {
            try recordReset(bootstraps: plan.bootstraps)
            if let aside = plan.movesTo {
                try site.moveAside(to: aside)
                // The authority of the cluster that this node has left: another one gets another.
                FileEntry(site.configuration.ownCertificates.authorityKey).delete()
                // Another cluster may use a token that this one has retired. This one tells a node that rejoins again.
                var secrets: MemberSecrets = MemberSecrets.load(for: site.configuration)
                if !exchange(&secrets.retired, with: []).isEmpty { try secrets.save(for: site.configuration) }
            }
            for path in plan.purges { try site.deleter.delete(generated: path, reason: "node reset --purge-older") }
        } catch {
            throw asCommandError(error)
        }
        return plan.movesTo
    }
}
