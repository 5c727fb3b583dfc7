import ClusterModel
import FailoverCore
import RaftCore

/// Pauses and resumes automatic failover. D68: a restored cluster resumes only when its primary has been accepted.
struct PausePlanner: RequestPlanner {
    let observed: ClusterObservation
    let metadata: RequestMetadata

    /// What would change roles or PostgreSQL waits for a primary.
    static func restoredRefusal(of request: ClusterRequest, state: ClusterState) -> BastionError? {
        guard state.barrier != nil else { return nil }
        switch request {
        case .failover, .switchover, .restart, .reinitialize, .promoteStandby, .demoteToStandby:
            return .refusal(
                "one_primary", "the cluster was restored, and no primary serves yet",
                "name the node to promote: `pgbastion resume --accept-primary NODE`")
        default: return nil
        }
    }

    func pause(seconds: Double?, reason: String, review: inout ChangeReview) -> RequestDecision {
        let record = PauseRecord(
            id: "pause-\(observed.raft.lastIndex.next)", reason: reason, by: metadata.actor, since: observed.wallTime,
            durationMilliseconds: seconds.map { Int64($0 * 1000) }, byRun: metadata.runID)
        review.steps = ["switch automatic failover off"]
        return .propose(.pause(record), reply: ClusterReply(summary: "automatic failover paused"), rejectionMeansAlreadySo: true)
    }

    func resume(review: inout ChangeReview) -> RequestDecision {
        let isFollowing = state.isStandby && state.barrier?.open.isEmpty == true
        guard state.barrier == nil || state.barrier?.accepted != nil || isFollowing else { return resumeRestored(review: &review) }
        guard state.paused != nil else {
            return .reply(ClusterReply(alreadySo: true, summary: "automatic failover is not paused"))
        }
        review.steps = ["switch automatic failover on"]
        return .propose(.resume(id: nil), reply: ClusterReply(summary: "automatic failover resumed"), rejectionMeansAlreadySo: true)
    }

    /// Without a word about the nodes that are still listed, only what was observed counts.
    private func resumeRestored(review: inout ChangeReview) -> RequestDecision {
        let verified = observed.verifiedPrimaries
        guard let primary = verified.first, verified.count == 1 else {
            let found = verified.isEmpty ? "no node" : verified.map { "\"\($0)\"" }.joined(separator: " and ")
            return .refuse(
                .refusal(
                    "one_primary", "\(found) runs a writable PostgreSQL of this cluster, and exactly one has to after a restore",
                    verified.isEmpty
                        ? "name the node to promote: `pgbastion resume --accept-primary NODE`"
                        : "stop PostgreSQL on all but one"))
        }
        let open = state.barrier?.open.filter { $0 != primary } ?? []
        guard open.isEmpty else {
            let names = open.map { "\"\($0)\"" }.joined(separator: ", ")
            return .refuse(
                .refusal(
                    "one_primary", "it is not known whether \(names) still runs a writable PostgreSQL",
                    "run `pgbastion node reset` there and add it again, or confirm that it is down: "
                        + "`pgbastion resume --accept-primary \(primary)`"))
        }
        return accept(primary, review: &review)
    }

    func acceptPrimary(_ node: NodeName, assumeDead: [NodeName], review: inout ChangeReview) -> RequestDecision {
        if let manual = observed.manualUpgrade {
            return PostgresUpgradePlanner(observed: observed, metadata: metadata).accept(manual: manual, node: node, review: &review)
        }
        if observed.fresh(node)?.facts?.isRecoveryDoubtful == true, state.primary == nil, state.barrier.map({ $0.accepted == node }) ?? true
        {
            return acceptRecovery(of: node, review: &review)
        }
        guard let barrier = state.barrier, barrier.accepted != node else { return acceptInForce(node, review: &review) }
        if let objection = acceptanceObjection(node, assumeDead, barrier) { return .refuse(objection) }
        return accept(node, review: &review)
    }

    private func accept(_ node: NodeName, review: inout ChangeReview) -> RequestDecision {
        guard let record = state.nodes[node] else { return .refuse(notFound(node)) }
        review.steps = ["accept \(node) as the primary, and switch automatic failover on"]
        return .propose(
            .acceptPrimary(node: node, memberID: record.memberID), rules: ["D68"],
            reply: ClusterReply(summary: "\"\(node)\" is accepted as the primary", leader: observed.identity.name))
    }

    /// Safety: only an operator who can see the doubt in `status` ends it. An acceptance from before the recovery does not.
    private func acceptRecovery(of node: NodeName, review: inout ChangeReview) -> RequestDecision {
        let consent: (name: String, value: String) = RecoveryConsent.setting(for: node, in: state)
        let summary: String = "\"\(node)\" is accepted as the primary with the WAL that it has recovered"
        review.steps = ["promote \(node) with the WAL that it has recovered, and give up whatever else the WAL archive has"]
        return .propose(
            .patchPostgresParameters(expectedVersion: nil, set: [consent.name: consent.value], unset: []),
            reply: ClusterReply(summary: summary, leader: observed.identity.name), rejectionMeansAlreadySo: true)
    }

    /// Nothing is waited for, or it was said before.
    private func acceptInForce(_ node: NodeName, review: inout ChangeReview) -> RequestDecision {
        guard state.barrier?.accepted == node || (state.primary?.node == node && state.primary?.phase == .serving) else {
            return .refuse(
                .refusal(
                    "one_primary", "this cluster does not wait for a primary to be accepted",
                    "`pgbastion failover --to \(node)` makes it the primary"))
        }
        // AG27: resuming now would promote another node, and nobody knows yet what has become of this one's data.
        if state.paused != nil, state.barrier == nil, observed.fresh(node)?.facts == nil {
            return .refuse(.refusal("node.healthy", "node \"\(node)\" does not report", "start its daemon, or run `pgbastion resume`"))
        }
        guard state.paused == nil || state.barrier != nil else { return resume(review: &review) }
        return .reply(ClusterReply(alreadySo: true, summary: "\"\(node)\" was accepted as the primary"))
    }

    private func acceptanceObjection(_ node: NodeName, _ assumeDead: [NodeName], _ barrier: BarrierRecord) -> BastionError? {
        guard let record = state.nodes[node] else { return notFound(node) }
        guard record.kind == .data, !record.isFormerMember else {
            let what = record.isFormerMember ? "a former member that has to be reset and added again" : "a witness"
            return .refusal("node.exists", "node \"\(node)\" is \(what)", "see `pgbastion status`")
        }
        for dead in assumeDead where state.nodes[dead] == nil && barrier.nodes[dead] == nil { return notFound(dead) }
        if assumeDead.contains(node) {
            return .refusal("one_primary", "node \"\(node)\" cannot be both accepted and assumed down", nil)
        }
        if record.standing == .fenced {
            return .refusal(
                "node.healthy", "node \"\(node)\" is fenced: \(record.standingReason)", "run `pgbastion node unfence \(node)` first")
        }
        guard let report = observed.fresh(node), report.guardStatus != nil, let facts = report.facts else {
            return .refusal("node.healthy", "node \"\(node)\" does not report", "see `pgbastion status`")
        }
        if let job = facts.unfinishedJob, !job.isComplete {
            return .refusal("node.healthy", "a \(job) of the data directory of \"\(node)\" was interrupted", "accept another node")
        }
        let found = facts.server?.systemIdentifier ?? facts.systemIdentifier ?? report.stopped?.control.systemIdentifier
        // That restore checks the system identifier itself.
        let willBeRestored = facts.dataDirectory != .present && facts.hasBootstrapMethod == true
        guard found.map({ $0 == state.systemIdentifier ?? $0 }) ?? willBeRestored else {
            let what = found.map { "has system identifier \($0)" } ?? "has no data that can be read"
            return .refusal(
                "system_id_mismatch", "PostgreSQL on \"\(node)\" \(what), the cluster has \(state.systemIdentifier ?? 0)",
                "restore a backup of this cluster there, or empty its data directory and set postgresql.bootstrap.method")
        }
        if let other = observed.verifiedPrimaries.first(where: { $0 != node }) {
            return .refusal(
                "one_primary", "node \"\(other)\" runs a writable PostgreSQL of this cluster",
                "stop PostgreSQL on \"\(other)\", or accept it")
        }
        if let files = report.stopped?.unloggedFiles, !UnloggedData.isDisposable(parameters: state.postgresParameters?.values),
            !metadata.overrides.contains(UnloggedData.checkID)
        {
            return .refusal(
                UnloggedData.checkID, "a start as a standby would empty the unlogged relations \(UnloggedData.list(names: files))",
                "to keep them, start PostgreSQL on \"\(node)\" yourself; to give them up, run \(UnloggedData.declaration)",
                overridable: true)
        }
        return metadata.overrides.contains("not_most_recent") ? nil : moreRecent(than: node, report)
    }

    private func moreRecent(than node: NodeName, _ report: NodeReport) -> BastionError? {
        let mine = report.position
        for other in state.dataNodes.map(\.name) where other != node {
            if observed.fresh(other)?.facts?.pendingRecovery != nil {
                return .refusal(
                    "not_most_recent", "node \"\(other)\" has not finished archive recovery, and may have more recent data",
                    "wait until `pgbastion status` shows its recovered position", overridable: true)
            }
            guard let theirs = observed.fresh(other)?.position, mine.map({ theirs > $0 }) ?? true else { continue }
            // Reports arrive at different times: what streams from a writable server has nothing that this server has not.
            guard !streams(other, from: report) else { continue }
            let position = mine.map { "\($0.timeline)/\($0.lsn)" } ?? "an unknown position"
            return .refusal(
                "not_most_recent",
                "node \"\(other)\" has more recent data (\(theirs.timeline)/\(theirs.lsn)) than \"\(node)\" (\(position))",
                "accept \"\(other)\"", overridable: true)
        }
        return nil
    }

    /// Also under the name that it had in the cluster before.
    private func streams(_ node: NodeName, from report: NodeReport) -> Bool {
        guard let server = report.facts?.server, !server.isInRecovery, let cluster = state.cluster else { return false }
        let names = [cluster.id, cluster.parentID].compactMap { $0 }.map { applicationName(cluster: $0, node: node) }
        return server.replicas.contains { $0.state == "streaming" && names.contains($0.applicationName) }
    }
}
