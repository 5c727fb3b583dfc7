import ClusterModel

/// `status`: the whole cluster on one screen.
package enum StatusOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {
        package var node: NodeName?
        package var exitCode: Bool?
    }

    package static let definition = OperationDefinition(
        name: "status", summary: "show the cluster: Raft leader, quorum, primary, replicas and their lag",
        parameters: [
            ParameterDefinition(name: "node", kind: .nodeName, help: "only this node", example: "node2"),
            ParameterDefinition(
                name: "exit_code", kind: .flag, help: "exit 2 when something is wrong, 5 without quorum"),
        ],
        errorCodes: [.notFound], examples: ["pgbastion status", "pgbastion status -o json"], aliases: ["list"])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> StatusOutput {
        let view = await ElectionWait.view(of: context.gateway)
        var output = StatusOutput(view)
        if let name = input.node {
            if view.peer(named: name) == nil { _ = try view.requireNode(name) }
            output.nodes = output.nodes.filter { $0.name == name.rawValue }
        }
        if input.exitCode == true { output.exit = output.findings.isEmpty ? 0 : view.raft.hasQuorum ? 2 : 5 }
        return output
    }
}

package struct StatusOutput: OperationOutput {
    package struct Cluster: Codable, Sendable {
        @Nullable package var id: String?
        package var name: String
        package var epoch: UInt32
        package var healthy: Bool
    }
    package struct Paused: Codable, Sendable {
        package var active: Bool
        @Nullable package var since: String?
        @Nullable package var until: String?
        @Nullable package var reason: String?
        @Nullable package var by: String?
    }
    package struct Primary: Codable, Sendable {
        package var name: NodeName
        package var timeline: TimelineID
        package var phase: String
        package var token: FencingToken
        @Nullable package var lsn: LSN?
    }
    package struct Address: Codable, Sendable {
        @Nullable package var owner: NodeName?
        @Nullable package var ownerReason: String?
        /// Without the length of the network; null when none is configured.
        @Nullable package var address: String?
    }
    package struct Backup: Codable, Sendable {
        package var id: String
        package var ageSeconds: Double
    }
    /// A restore from a data backup that is running, or ended recently.
    package struct Recovery: Codable, Sendable {
        package var node: NodeName
        /// `copying`, `recovering` or `complete`.
        package var phase: String
        @Nullable package var lsn: LSN?
        @Nullable package var timeline: TimelineID?
        @Nullable package var lastCommitAt: String?
        package var summary: String

        init?(node: NodeName, job: JobProgress) {
            let isRunning = job.kind == "restore" && ["copying", "recovering"].contains(job.phase)
            guard isRunning || job.recovered != nil else { return nil }
            let point = isRunning ? nil : job.recovered
            let progress = job.phase == "copying" ? job.bytesCopied.map { "\(SizeValue(bytes: $0))" } : job.recentOutput?.last
            self.node = node
            phase = isRunning ? job.phase : "complete"
            summary = point?.summary ?? "is \(job.phase) a backup" + (progress.map { ": \(VisibleText.line($0))" } ?? "")
            lsn = point?.lsn
            timeline = point?.timeline
            lastCommitAt = point?.lastCommitAt
        }
    }
    package struct Synchronous: Codable, Sendable {
        package var mode: String
        package var degraded: Bool
        package var required: Int
        package var members: [NodeName]
        /// true while a change of the set is not settled, when a failover needs the former members too; absent otherwise.
        package var changing: Bool?
        /// `synchronous.node_count`; absent while it is 1.
        package var wanted: Int?
        /// `synchronous.site`; absent while it is `any`.
        package var site: SitePolicy.Synchronous?
        /// Why commits are blocked, or do not wait; absent otherwise.
        package var problem: String?
    }

    package var cluster: Cluster
    package var raft: RaftStatusOutput
    package var paused: Paused
    @Nullable package var primary: Primary?
    @Nullable package var primaryReason: String?
    package var nodes: [NodeRow]
    package var vip: Address
    package var synchronous: Synchronous
    /// What the loss of each site would mean now; absent unless the nodes are in several sites.
    package var sites: [SiteLoss]?
    @Nullable package var operation: OperationRow?
    /// Changes that begin later; null when there are none.
    @Nullable package var planned: [PlanRow]? = nil
    /// Runs of runbooks that need an operator; absent when there are none.
    package var waitingRuns: [WaitingRun]?
    /// The newest good backup of the cluster's state; null when none is known.
    @Nullable package var backup: Backup?
    /// The WAL archive and the backups of the table data; absent when no node has reported on them.
    package var dataProtection: DataProtection?
    /// null when no node was recently restored from a data backup.
    @Nullable package var recoveries: [Recovery]? = nil
    package var splitBrain: Bool
    /// Whether this cluster follows another one.
    package var standby: StateDocument.Standby
    /// `HOST:PORT` of the cluster that is followed.
    @Nullable package var standbyOf: String?
    package var staleSeconds: Double
    /// What is wrong, in sentences; empty when nothing is.
    package var findings: [String]
    /// What only an operator can repair, with the commands; absent when there is nothing.
    package var hints: [RecoveryHint]?
    /// The exit status `--exit-code` asked for.
    package var exit: Int32

    package init(_ view: ClusterView) {
        let findings = StatusOutput.findings(view)
        cluster = Cluster(
            id: view.clusterID?.short, name: view.clusterName, epoch: view.epoch, healthy: findings.isEmpty)
        raft = RaftStatusOutput(view)
        paused = Paused(view)
        primary = view.primary.map {
            Primary(name: $0.name, timeline: $0.timeline, phase: $0.phase, token: $0.token, lsn: $0.lsn)
        }
        primaryReason = view.primaryAbsence
        nodes = NodeRow.all(in: view)
        vip = Address(
            owner: view.vipOwner, ownerReason: view.vipReason,
            address: view.virtualAddress.map { String($0.address.prefix { $0 != "/" }) })
        synchronous = Synchronous(
            mode: view.synchronous.mode, degraded: view.synchronous.degraded, required: view.synchronous.required,
            members: view.synchronous.members, changing: view.synchronous.isChanging, wanted: view.synchronous.wanted,
            site: view.sitePolicy.flatMap { $0.synchronous == .any ? nil : $0.synchronous }, problem: view.synchronous.problem)
        sites = view.siteLosses
        operation = view.operation.map(OperationRow.init)
        let open = view.planRows.filter { $0.endedAt == nil }
        planned = open.isEmpty ? nil : open
        let waiting = WaitingRun.all(in: view)
        waitingRuns = waiting.isEmpty ? nil : waiting
        let standing = BackupStanding(view)
        backup = standing.last.flatMap { record in standing.age(record).map { Backup(id: record.id, ageSeconds: $0) } }
        let restored = view.nodes.compactMap { Recovery(node: $0.name, job: $0.job) }
        recoveries = restored.isEmpty ? nil : restored
        splitBrain = view.splitBrain
        standby = StateDocument.Standby(view)
        standbyOf = view.standby?.upstream.address
        staleSeconds = view.staleSeconds
        let protection = DataProtection(view)
        dataProtection = protection
        // Not part of `cluster.healthy`, which the runbook that corrects `archive_command` requires.
        self.findings = findings + (protection?.archiveProblems ?? []) + [standing.dataProblem].compactMap(\.self)
        hints = view.hints
        exit = 0
    }

    package var exitStatus: Int32 { exit }
    package var names: [String] { nodes.map(\.name) }

    /// The words of the health check `cluster.healthy`.
    static func findings(_ view: ClusterView) -> [String] {
        var findings: [String] = []
        if view.splitBrain { findings.append("split brain: two writable servers were detected") }
        if !view.raft.hasQuorum {
            findings.append("no quorum: \(view.raft.votersReachable) of \(view.raft.voters) voters")
        }
        if view.raft.leader == nil { findings.append("no Raft leader") }
        if let standby = view.standby {
            if !standby.isStreaming { findings.append("no node streams from \(standby.upstream.address), which this cluster follows") }
        } else if view.primary == nil {
            findings.append("no primary")
        }
        for node in view.nodes where !node.healthy { findings.append("\(node.name) is not healthy: \(node.state)") }
        findings += view.nodes.compactMap { node in node.job.obstacle.map { "\(node.name): \($0)" } }
        findings += view.nodes.flatMap { node in (node.readinessProblems ?? []).map { "\(node.name): \(VisibleText.line($0))" } }
        for node in view.nodes where node.healthy && node.role == .replica && node.streaming != true && node.isReplayingArchive != true {
            findings.append("\(node.name) does not stream")
        }
        findings += view.leftLogicalSlots.map { "\($0.node): \($0.text)" }
        for peer in view.peers where !peer.reachable { findings.append("\(peer.name) does not answer") }
        if view.synchronous.degraded { findings.append("synchronous replication is degraded") }
        if let problem = view.synchronous.problem { findings.append(problem) }
        return findings
    }
}

extension StatusOutput.Paused {
    init(_ view: ClusterView) {
        let until = view.paused.flatMap { pause in pause.forSeconds.flatMap { WallTime.adding($0, to: pause.since) } }
        self.init(
            active: view.paused != nil, since: view.paused?.since, until: until, reason: view.paused?.reason,
            by: view.paused?.by)
    }

    var text: String {
        guard active else { return "automatic failover on" }
        return "automatic failover PAUSED" + (until.flatMap { WallTime($0) }.map { " until \($0.timeOfDay)" } ?? "")
            + (reason.map { $0.isEmpty ? "" : " (\(VisibleText.line($0)))" } ?? "")
    }
}

extension StatusOutput {
    package var text: String { lines(table(wide: false)) }
    package var wideText: String { lines(table(wide: true)) }

    private func lines(_ table: String) -> String {
        var lines = [header]
        if splitBrain { lines.append("SPLIT BRAIN: two writable servers were detected; routing to both has stopped") }
        if staleSeconds > 0 { lines.append("no contact with a Raft leader for \(DecimalText.age(staleSeconds))") }
        if let problem = synchronous.problem { lines.append(problem) }
        if let operation { lines.append(operation.progressLine) }
        lines += (planned ?? []).map(\.statusLine)
        lines += (waitingRuns ?? []).map(\.statusLine)
        lines.append(table)
        lines += (recoveries ?? []).map { "\($0.node) \($0.summary)" }
        lines += nodes.compactMap { node in node.waitsFor.map { "\(node.name) waits for \(VisibleText.line($0))" } }
        // What keeps a single server from running or following, in its own words.
        lines += findings.filter { finding in nodes.contains { finding.hasPrefix($0.name + ": ") } }
        lines += dataProtection?.statusLines ?? []
        lines += sites.map { SiteTable(losses: $0).lines } ?? []
        lines += (hints ?? []).flatMap(\.lines)
        return lines.joined(separator: "\n")
    }

    private var header: String {
        let leader = raft.leaderID.isEmpty ? "no Raft leader" : "Raft leader \(raft.leaderID)"
        let reached = "\(raft.votersReachable)/\(raft.voters)"
        if raft.voters == 0 {
            guard hints == nil else { return "\(cluster.name) · \(raft.node) is not a member" }
            return "\(cluster.name) · \(raft.node) is not a member yet: run `pgbastion peer add \(raft.node) ADDRESS` on a member"
        }
        let quorum = raft.hasQuorum ? "quorum \(reached), tolerates \(raft.failuresTolerated)" : "NO QUORUM \(reached)"
        let isRemote = synchronous.site == .remote
        let wanted = [synchronous.wanted.map(String.init), isRemote ? "remote" : nil].compactMap { $0 }.joined(separator: " ")
        let sync =
            synchronous.mode == "off"
            ? "sync off" + (synchronous.degraded ? " DEGRADED" : "")
            : "sync \(synchronous.mode) \(synchronous.required) of \(synchronous.members.count)"
                + (synchronous.degraded ? " DEGRADED" + (wanted.isEmpty ? "" : " (\(wanted) wanted)") : isRemote ? " remote" : "")
        let follows = standbyOf.map { of in
            "standby of \(of), \(standby.lagBytes.map { "lag \(SizeValue(bytes: $0))" } ?? "lag unknown")"
        }
        return [
            cluster.name, follows, "epoch \(cluster.epoch)", "\(leader) (term \(raft.term))", quorum, paused.text, sync,
            backup.map { "state backup \(DecimalText.age($0.ageSeconds)) ago" },
        ].compactMap { $0 }.joined(separator: " · ")
    }

    private func table(wide: Bool) -> String {
        var table = TextTable("NODE", "ROLE", "STATE", "LAG", "TL", "RAFT", "VERSION", "SEEN")
        if wide {
            table = TextTable(
                "NODE", "ROLE", "STATE", "LAG", "TL", "RAFT", "VERSION", "SEEN", "HOST", "LSN", "SYNC", "ROTATION",
                "PROMOTABLE")
        }
        let hasSites = nodes.contains { $0.site != nil }
        if hasSites { table.addColumn("SITE") }
        let hasTags = nodes.contains { $0.tags != nil }
        if hasTags { table.addColumn("TAGS") }
        for node in nodes {
            var cells = [
                node.name, node.role.rawValue, node.stateText, node.lagText, node.timeline.orDash, node.raft,
                node.version.orDash, node.seenText,
            ]
            if wide {
                cells += [
                    node.host, node.lsn.orDash, node.sync, node.inRotation ? "yes" : node.rotationReason ?? "no",
                    node.promotable ? "yes" : node.promotableReason ?? "no",
                ]
            }
            if hasSites { cells.append(node.site.orDash) }
            if hasTags { cells.append(node.tags?.text ?? "") }
            if node.vip { cells.append("VIP" + (vip.address.map { " \($0)" } ?? "")) }
            table.add(cells)
        }
        return table.text
    }
}
