import ClusterModel
import FailoverCore
import RaftCore

/// A read-only copy of what a node knows about its cluster. Requests are planned and views are built from it.
///
/// Do not keep one while the node changes: it shares the Raft log's storage, which the change would then have to copy.
struct ClusterObservation {
    enum Contact { case answers, unknown, silent }

    let identity: NodeIdentity
    let state: ClusterState
    let raft: RaftNode
    let reports: ReportStore
    let settings: PolicySettings
    let now: ClockStamp
    let wallTime: Int64

    var factCollector: FactCollector { FactCollector(observed: self, now: now) }
    var changeChecks: ChangeChecks { ChangeChecks(facts: factCollector.facts) }
    var upgradeReadiness: UpgradeReadiness {
        UpgradeReadiness(state: state, supportedLevel: identity.programLevel) { currentReport(of: $0, at: now) }
    }
    var manualUpgrade: ManualUpgrade? { ManualUpgrade(state: state) { currentReport(of: $0, at: now) } }
    var freshLeaderReport: ClusterReport? { reports.freshLeaderReport(term: raft.term, now: now) }

    // MARK: Reports

    func isPrimaryNode(_ node: NodeName) -> Bool { state.primary?.node == node && state.primary?.phase != .ended }

    func fresh(_ node: NodeName) -> NodeReport? {
        reports[node].flatMap { now.since($0.at) <= settings.reportMaxAge ? $0.report : nil }
    }

    /// Like `fresh`, but allows for the age that a report gains when the Raft leader relays it to a follower.
    func currentReport(of node: NodeName, at now: ClockStamp) -> NodeReport? {
        let limit: Duration = settings.reportMaxAge + (raft.role == .leader ? .zero : .seconds(1))
        return reports[node].flatMap { now.since($0.at) <= limit ? $0.report : nil }
    }

    /// Its server runs as the primary now.
    func answers(_ primary: PrimaryRecord) -> Bool {
        primary.phase == .serving && fresh(primary.node)?.facts?.server?.isInRecovery == false
    }

    /// Data of this cluster on a node that was added again or restored. It becomes ready by streaming from a primary; when there is
    /// none, only an operator can accept it.
    func unverifiedData(of node: NodeRecord, _ primary: PrimaryRecord) -> DataID? {
        guard !answers(primary), let report = fresh(node.name), report.position != nil, let facts = report.facts,
            facts.systemIdentifier == state.systemIdentifier
        else { return nil }
        return node.standing == .joining || (node.standing == .ready && node.dataID != facts.dataID) ? facts.dataID : nil
    }

    /// SE15: the most advanced of those `nodes` that are in the best site for a primary.
    func preferredSuccessor(among nodes: [NodeRecord]) -> NodeName? {
        mostAdvanced(changeChecks.inBestSite(nodes.map(factCollector.facts(of:))).compactMap { state.nodes[$0.name] })
    }

    /// By the time that it needs to replay (SE18), by what it received, then as `CandidateSelection` does.
    func mostAdvanced(_ nodes: [NodeRecord]) -> NodeName? {
        func position(_ node: NodeRecord) -> WALPosition {
            reports[node.name]?.report.position ?? WALPosition(timeline: TimelineID(0), lsn: .zero)
        }
        func replay(_ node: NodeRecord) -> Int { ReplayForecast.rank(of: ReplayForecast.duration(of: reports[node.name]?.report)) }
        return nodes.max { a, b in
            guard replay(a) == replay(b) else { return replay(a) > replay(b) }
            guard position(a) == position(b) else { return position(a) < position(b) }
            // A node that streams from another replica comes last.
            let follows = (a.tags.replicatefrom != nil ? 1 : 0, b.tags.replicatefrom != nil ? 1 : 0)
            return (a.tags.priority, follows.1, b.name) < (b.tags.priority, follows.0, a.name)
        }?.name
    }

    /// D68: members whose server is observed to be writable, with this cluster's data.
    var verifiedPrimaries: [NodeName] {
        state.dataNodes.map(\.name).filter { name in
            guard let server = fresh(name)?.facts?.server else { return false }
            return !server.isInRecovery && server.systemIdentifier == state.systemIdentifier
        }
    }

    /// Settings of the files that wait for a restart, and those of the command line whose wanted value differs.
    func pendingRestart(_ server: ServerFacts?, isPrimary: Bool) -> [String] {
        guard let server else { return [] }
        var names = Set(server.pendingRestartSettings ?? [])
        let primary = state.primary.flatMap { reports[$0.node]?.report.facts?.server?.commandLineValues } ?? [:]
        let record = state.postgresParameters
        // The operator's own values count as long as the cluster has none.
        for name in PostgresParameterRules.commandLine {
            // One that is not managed any more goes back to what the node itself starts with.
            let managed = record?.values[name].flatMap { PostgresParameterRules.number($0, of: name) }
            guard let wanted = managed ?? server.commandLineWanted?[name], let running = server.commandLineValues?[name] else { continue }
            // D58: a replica keeps what its primary still runs with. Where that is not known, its WAL may have raised an own value.
            let unknown: Int = managed == nil ? running : 0
            let least = isPrimary || !PostgresParameterRules.replicaMinimum.contains(name) ? 0 : primary[name] ?? unknown
            if running != max(wanted, least) { names.insert(name) }
        }
        return names.sorted()
    }

    /// A view with only the node's address, readiness and pending restart: enough to compare the settings of two nodes.
    func readinessView(of node: NodeRecord, at now: ClockStamp) -> NodeView {
        var view = NodeView(name: node.name, host: node.host, postgresPort: node.postgresPort, kind: node.kind)
        guard !node.isFormerMember, let timed = reports[node.name] else { return view }
        let isPrimary: Bool = state.primary?.node == node.name && state.primary?.phase == .serving
        if now.since(timed.at) <= .seconds(2) { view.readiness = timed.report.facts?.shownReadiness(node: node.name, isPrimary: isPrimary) }
        view.pendingRestartSettings = pendingRestart(timed.report.facts?.server, isPrimary: isPrimary)
        return view
    }

    /// D58: settings that are to be smaller on the primary than it runs with.
    var loweredSettings: Set<String> {
        guard let server = state.primary.flatMap({ fresh($0.node)?.facts?.server }) else { return [] }
        let values: [String: String] = state.postgresParameters?.values ?? [:]
        return Set(
            PostgresParameterRules.replicaMinimum.filter { name in
                let wanted = values[name].flatMap { PostgresParameterRules.number($0, of: name) } ?? server.commandLineWanted?[name]
                guard let wanted, let running = server.commandLineValues?[name] else { return false }
                return wanted < running
            })
    }

    var standbyView: StandbyView? {
        guard let standby = state.standby, standby.endedBy == nil else { return nil }
        var view = StandbyView(upstream: standby.upstream, source: standby.source)
        view.isStreaming = standby.source.flatMap { fresh($0) }?.isStreaming ?? false
        view.systemIdentifier = state.systemIdentifier
        view.upstreamLSN = reports.byNode.values.compactMap(\.report.upstreamEnd).max()
        let best = mostAdvancedStandby
        view.best = best?.node
        if let end = view.upstreamLSN, let best, !state.hasDiverged(data: state.nodes[best.node]?.dataID) { view.lagBytes = end - best.lsn }
        return view
    }

    private var mostAdvancedStandby: (node: NodeName, lsn: LSN)? {
        let positions = state.dataNodes.compactMap { node -> (node: NodeName, lsn: LSN)? in
            guard node.standing == .ready, let report = fresh(node.name), report.facts?.server?.isInRecovery == true
            else { return nil }
            return report.position.map { (node.name, $0.lsn) }
        }
        return positions.max { a, b in a.lsn == b.lsn ? a.node > b.node : a.lsn < b.lsn }
    }

    // MARK: Raft peers

    /// A leader knows only what it has heard in its own term, so at first it cannot tell a lost peer from one that had no time to answer.
    func contact(with server: ServerID) -> Contact {
        guard server != raft.id else { return .answers }
        guard raft.role == .leader else { return toldContact(with: server) }
        guard let peer = raft.progress[server], peer.ticksSinceContact < raft.settings.checkQuorumTicks else { return .silent }
        return peer.hasAnswered ? .answers : .unknown
    }

    /// A follower is asked for rehearsals only, and knows what the leader tells.
    private func toldContact(with server: ServerID) -> Contact {
        let name = state.node(MemberID(rawValue: server.rawValue))?.name
        return freshLeaderReport?.peers.contains { $0.name == name && $0.reachable } == true ? .answers : .silent
    }

    /// Whether a majority of `voters` answers.
    func majorityContact(of voters: [ServerID]) -> Contact {
        let (contacts, needed) = (voters.map { contact(with: $0) }, Quorum.majority(of: voters.count))
        if contacts.count(where: { $0 == .answers }) >= needed { return .answers }
        return contacts.count(where: { $0 != .silent }) >= needed ? .unknown : .silent
    }

    /// The members as the leader sees them.
    var peerViews: [PeerView] {
        let progress = raft.progress
        return raft.membership.members.compactMap { server -> PeerView? in
            guard let node = state.node(MemberID(rawValue: server.rawValue)) else { return nil }
            let isVoter = raft.membership.voters.contains(server)
            let mine = server == raft.id
            let contact = progress[server].map { Int64($0.ticksSinceContact) * 10 }
            var peer = PeerView(
                name: node.name, address: PeerEndpoint(node).address, suffrage: isVoter ? .voter : .learner,
                isLeader: mine, reachable: self.contact(with: server) != .silent)
            peer.lastContactMilliseconds = mine ? 0 : contact
            peer.matchIndex = mine ? raft.durableIndex.rawValue : progress[server]?.matchIndex.rawValue
            peer.version = reports[node.name]?.report.version
            return peer
        }.sorted { $0.name < $1.name }
    }
}
