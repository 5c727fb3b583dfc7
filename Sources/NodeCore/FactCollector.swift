import ClusterModel
import FailoverCore
import RaftCore

/// Reduces a node's state and reports to what `ChangeChecks` reads.
struct FactCollector {
    private let observed: ClusterObservation
    private let now: ClockStamp
    /// The replicas' command-line settings. Empty if all have the same, because no promotion can then stop replay.
    private let differingReplicas: [NodeName: [String: Int]]

    init(observed: ClusterObservation, now: ClockStamp) {
        self.observed = observed
        self.now = now
        var replicas: [NodeName: [String: Int]] = [:]
        for record in observed.state.dataNodes {
            guard let server = observed.currentReport(of: record.name, at: now)?.facts?.server, server.isInRecovery else { continue }
            replicas[record.name] = server.commandLineValues
        }
        differingReplicas = replicas.values.allSatisfy { $0 == replicas.values.first } ? [:] : replicas
    }

    private var state: ClusterState { observed.state }

    var facts: ClusterFacts {
        var facts = ClusterFacts()
        facts.nodes = state.sortedNodes.map(facts(of:))
        facts.primary = state.primary.map { ($0.node, $0.phase == .serving ? .serving : $0.phase == .ended ? .ended : .assigned) }
        facts.operation = state.operation.map(\.facts)
        facts.hasRestartHold = state.hold != nil
        facts.isPaused = state.paused != nil
        facts.synchronousMode = state.synchronous.mode.rawValue
        facts.isSynchronousModeAutomatic = state.synchronous.configured == nil
        facts.synchronousCount = state.synchronous.wanted
        facts.rules = state.synchronous.rules.map(\.facts)
        facts.sitePolicy = state.sitePlacement.policy
        facts.upstream = observed.standbyView?.upstream.address
        return facts
    }

    func facts(of record: NodeRecord) -> ClusterFacts.Node {
        let server = ServerID(rawValue: record.memberID.rawValue)
        let report: NodeReport? = report(of: record.name)
        let own: ServerFacts? = report?.facts?.server
        var facts = ClusterFacts.Node(name: record.name, assessment: assessment(of: record))
        facts.isWitness = record.kind != .data
        facts.isDrained = record.drained
        facts.isVoter = observed.raft.membership.voters.contains(server)
        facts.isInContact = observed.contact(with: server) == .answers
        facts.isStreaming = report?.isStreaming == true
        facts.site = record.site
        facts.isTaggedNosync = record.tags.nosync
        facts.taggedUpstream = record.tags.replicatefrom.flatMap { $0 == state.primary?.node ? $0 : taggedUpstream(of: record) }
        facts.failoverPriority = record.tags.priority / 100
        facts.position = report?.position?.lsn
        facts.isTaggedNostream = state.isTaggedNostream(record.name)
        facts.lagBytes = (primaryServer?.flushLSN ?? .zero) - (own?.replayedLSN ?? .zero)
        facts.isReplayPaused = own?.isReplayPaused == true
        facts.longestTransactionSeconds = own?.longestTransactionSeconds ?? 0
        facts.isBaseBackupRunning = own?.isBaseBackupRunning == true
        facts.job = state.openJob(on: record.name).map { ($0.id, $0.type.rawValue) }
        return facts
    }

    func assessment(of record: NodeRecord) -> NodeAssessment {
        let report: NodeReport? = report(of: record.name)
        var assessment = NodeAssessment(standing: record.standing.rawValue)
        assessment.barred = state.isBarred(record)
        assessment.reporting = report?.guardStatus != nil
        assessment.serverRole = report?.facts?.server.map { $0.isInRecovery ? "standby" : "primary" }
        assessment.unfitReason = report?.unfitToLead
        assessment.suspended = report?.facts?.isPostmasterStopped == true
        assessment.unverifiedData = state.primary.flatMap { observed.unverifiedData(of: record, $0) } != nil
        let lost: [SlotForecast.Fate] = slotFates(on: record.name).filter { $0.state == .impossible }
        assessment.slotObstacle = lost.first.map { (first: SlotForecast.Fate) -> String in
            let names: String = lost.map { "\"\($0.slot)\"" }.joined(separator: ", ")
            return "logical slot \(names) cannot be copied to \"\(record.name)\": \(first.reason ?? "unknown reason")"
        }
        // A server that is down already has nothing to lose by a restart.
        assessment.restartObstacle = report?.facts?.server == nil ? nil : report?.facts?.readiness?.restartObstacle
        assessment.takeoverObstacle =
            report?.promotionObstacle(in: state) ?? replayObstacle(promoting: record.name)
            ?? observed.accessObstacle(promoting: record.name, at: now)
        assessment.difference = report?.facts?.readiness?.difference
        if state.primary?.node == record.name, report?.facts?.server != nil || UnloggedStop.record(in: state) != nil {
            assessment.unloggedRelations = UnloggedStop.relations(state: state, primary: report)
        }
        return assessment
    }

    /// nil if the tag has no effect.
    private func taggedUpstream(of record: NodeRecord) -> NodeName? {
        state.primary.flatMap { state.taggedUpstream(of: record.name, under: $0.node) }
    }

    private func replayObstacle(promoting candidate: NodeName) -> String? {
        var replicas: [NodeName: [String: Int]] = differingReplicas
        return replicas.removeValue(forKey: candidate).flatMap { SettingsComparison.replayObstacle(candidate: $0, otherReplicas: replicas) }
    }

    func slotFates(on replica: NodeName) -> [SlotForecast.Fate] {
        guard let primary = state.primary, primary.node != replica, let server = primaryServer, let report = report(of: replica) else {
            return []
        }
        return SlotForecast.fates(of: server, on: report, under: primary.token)
    }

    private var primaryServer: ServerFacts? { state.primary.flatMap { report(of: $0.node) }?.facts?.server }

    private func report(of name: NodeName) -> NodeReport? { observed.currentReport(of: name, at: now) }
}

extension AckRule {
    var facts: ClusterFacts.Rule { ClusterFacts.Rule(primary: primary.node, required: required, members: members.map(\.node)) }
}

extension ClusterState {
    /// A restart, rewind or clone of this node's PostgreSQL that an operator ordered and that has not ended.
    fileprivate func openJob(on node: NodeName) -> DirectiveRecord? {
        directives.first {
            $0.targetNode == node && $0.isOpen && ($0.type == .basebackup || $0.type == .rewind || $0.type == .restart)
        }
    }
}
