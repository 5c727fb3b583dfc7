import ClusterModel
import ConfigFiles
import Glibc
import Host
import LocalNode
import Operations
import PostgresControl
import RaftIO

/// Replaces Patroni by pgbastion on one node while PostgreSQL keeps running (decision 0056). Every step can be repeated.
struct TakeOver {
    let site: MigrationSite

    private var configuration: NodeConfiguration { site.configuration }

    package func check() async throws(BastionError) -> String {
        let (source, cluster) = try await site.patroni()
        try refuse(source.obstacles + (try await localObstacles(source: source, cluster: cluster)))
        return "\(site.name) can be taken over"
    }

    func pause() async throws(BastionError) -> String {
        try await PatroniAPI(local: try await site.patroni().source.local).set(paused: true)
        return "Patroni is paused on all nodes"
    }

    package func run() async throws(BastionError) -> String {
        if site.patroniProcess != nil || site.record == nil { try await prepare() }
        guard let record = site.record, !record.mayLeave else {
            throw BastionError(.preconditionFailed, "a rollback of this node is unfinished", hint: "run `pgbastion migrate step roll-back`")
        }
        let patroni: SystemdUnit = SystemdUnit(name: record.patroniUnit)
        // These two are slow, so they come before the time in which nobody answers the load balancers.
        try await patroni.run(verb: "disable")
        try await SystemdUnit.pgbastion.run(verb: "enable")
        try await patroni.run(verb: "stop")
        try await SystemdUnit.pgbastion.run(verb: "start")
        try await waitUntilHealthy()
        return "pgbastion manages \(site.name)"
    }

    func finish() async throws(BastionError) -> String {
        guard let record = site.record else {
            guard site.hasRaftState else { throw BastionError(.preconditionFailed, "node \"\(site.name)\" has not been taken over") }
            return "the migration of \(site.name) is already finished"
        }
        let state: JSONValue = try await site.ask(operation: "state.export")
        let members: [String] = state["nodes"]?.elements?.compactMap { $0.text(at: "name") } ?? []
        var obstacles: [String] = record.members.filter { !members.contains($0) }.map { "\($0) has not been taken over" }
        if record.standbys != nil, configuration.synchronous.mode != .off, state.text(at: "synchronous.mode") == "off" {
            obstacles.append("commits still wait under Patroni's names, because too few replicas stream")
        }
        try refuse(obstacles)
        try await site.asServiceUser { () throws(BastionError) in try site.files(configFile: record.configFile).deletePatroniLines() }
        try site.move(from: MigrationRecord.directory(for: configuration), to: try site.archivePath(outcome: "finished"))
        return "the migration of \(site.name) is finished; do not start \(record.patroniUnit) again"
    }

    // MARK: Joining

    private func waitUntilHealthy() async throws(BastionError) {
        var watch: JoinWatch = JoinWatch()
        var obstacle: String?
        try await Polling.wait(for: "\(site.name) to be healthy under pgbastion") { () async throws(BastionError) in
            do throws(BastionError) {
                try await site.ask(operation: "wait", input: ["conditions": .array([.string("healthy,node=\(site.name)")])])
            } catch {
                guard configuration.raft.join else { throw error }
                let state: JSONValue? = await ownState()
                let members: [PeerHello] = await answeringPeers()
                obstacle = watch.observe(state: state, members: members)
                if obstacle == nil { throw error }
            }
            return true
        }
        guard let obstacle else { return }
        throw BastionError(
            .unavailable, "node \"\(site.name)\" could not join: \(obstacle)",
            hint: "repeat this step when `pgbastion status` works on the primary, or run `pgbastion migrate step roll-back`")
    }

    private func ownState() async -> JSONValue? {
        do throws(BastionError) { return try await site.ask(operation: "state.export") } catch { return nil }
    }

    private func answeringPeers() async -> [PeerHello] {
        var hellos: [PeerHello] = []
        for peer in configuration.cluster.peers {
            do throws(BastionError) { hellos.append(try await hello(of: peer)) } catch { continue }
        }
        return hellos
    }

    private func hello(of peer: HostAndPort) async throws(BastionError) -> PeerHello {
        try await BootstrapCheck(configuration: configuration).hello(host: peer.host.text, port: peer.port.number)
    }

    // MARK: While Patroni runs

    private func prepare() async throws(BastionError) {
        let (source, cluster) = try await site.patroni()
        try refuse((site.isStandby ? [] : source.obstacles) + (try await localObstacles(source: source, cluster: cluster)))
        try await requirePause(source: source, cluster: cluster)
        let member: PeerHello? = site.isStandby ? try await requirePrimary() : nil
        guard let unit = source.process?.unit, let configFile = source.configFile else { return }
        let state: String = configuration.node.stateDirectory
        let wasEnabled: Bool = try await SystemdUnit(name: unit).property("UnitFileState") == "enabled"
        let record: MigrationRecord =
            site.record
            ?? MigrationRecord(
                patroniUnit: unit, wasEnabled: wasEnabled, configFile: configFile, members: cluster.members.map(\.name),
                standbys: MigrationRecord.standbys(local: source.inheritedStandbys, member: member), formerEntries: Files.names(in: state))
        try ServiceAccount(configuration).createDirectory(state, mode: 0o750)
        try await site.asServiceUser { () async throws(BastionError) in
            let files: PatroniFiles = site.files(configFile: configFile)
            try files.saveOriginals()
            try record.save(for: configuration)
            try await files.admitSuperuser()
            if !site.isStandby { try files.keep(replicationPassword: source.replicationPassword) }
        }
        guard !site.isStandby else { return }
        try MembershipFiles(configuration: configuration).allowFirstBootstrap(configurationPath: site.recovery.configurationPath)
    }

    /// Safety: a Patroni that is not paused stops PostgreSQL when it ends, and promotes a replica when the leader's has ended.
    private func requirePause(source: PatroniSource, cluster: PatroniCluster) async throws(BastionError) {
        var active: [String] = cluster.isPaused && source.status?["pause"]?.isOn == true ? [] : [site.name]
        // On a replica, the list may still have members that were taken over.
        for member in cluster.members where !site.isStandby && member.name != site.name {
            if try await PatroniAPI(local: source.local).status(of: member)["pause"]?.isOn != true { active.append(member.name) }
        }
        guard active.isEmpty else {
            throw BastionError(
                .preconditionFailed, "Patroni is not paused on \(active.joined(separator: ", "))", detail: "Nothing was changed.",
                hint: "run `pgbastion migrate step pause` on the primary")
        }
    }

    /// Safety: the leader's Patroni turns synchronous replication off when its replicas' Patronis are gone, even while it is paused.
    ///
    /// - Returns: The handshake of a member.
    private func requirePrimary() async throws(BastionError) -> PeerHello {
        var failure: BastionError?
        for peer in configuration.cluster.peers {
            do throws(BastionError) {
                _ = try await SharedConfiguration.fetch(from: peer.description, own: configuration)
                return try await hello(of: peer)
            } catch {
                failure = failure ?? error
            }
        }
        throw BastionError(
            .preconditionFailed, "there is no pgbastion cluster that this node could join", detail: failure?.message,
            hint: failure?.code == .forbidden ? failure?.hint : "run `pgbastion migrate step take-over` on the primary first")
    }

    private func localObstacles(source: PatroniSource, cluster: PatroniCluster) async throws(BastionError) -> [String] {
        try await site.asServiceUser { () async throws(BastionError) in try await ParameterCheck.requireValid(configuration: configuration)
        }
        var found: [String] = []
        let again: String = "write the configuration again with `pgbastion migrate patroni --write --force`"
        if site.hasRaftState { found.append("this node has the state of a pgbastion cluster in \(configuration.raft.dataDirectory)") }
        if source.name != site.name { found.append("Patroni has another name for this node: \(again)") }
        if site.isStandby ? !configuration.raft.join : !configuration.raft.bootstrap {
            found.append("this node's role has changed: \(again)")
        }
        if !site.isStandby, cluster.leader?.name != site.name { found.append("this server is writable, but is not Patroni's leader") }
        if source.isSynchronous, configuration.synchronous.mode == nil { found.append("synchronous.mode is not set: \(again)") }
        if !site.isStandby, !source.obstacles.contains(RollBack.unfinished), let file = source.configFile {
            if try site.files(configFile: file).holdsStandbyNames { found.append(RollBack.unfinished) }
        }
        if PostmasterPIDFile(dataDirectory: site.dataDirectory)?.runningServer == nil { found.append("PostgreSQL does not run") }
        if let complaint = RunningServer.complaint(configuration) { found.append(complaint) }
        let patroniPort: Int? = source.local.text(at: "restapi.listen").flatMap { PatroniAddress($0, defaultPort: 8008)?.port }
        let taken: [PortFacts] = PortInspection(configuration: configuration, isDaemon: false).ports().filter {
            $0.state == .taken && $0.port != patroniPort
        }
        found += Set(taken.map { "port \($0.port) is in use: change \($0.key)" }).sorted()
        return found + (try await serviceObstacles(process: source.process))
    }

    private func serviceObstacles(process: ManagerProcess?) async throws(BastionError) -> [String] {
        guard let unit = process?.unit.map(SystemdUnit.init) else { return ["Patroni does not run as a systemd service"] }
        var found: [String] = []
        if try await SystemdUnit.pgbastion.property("LoadState") != "loaded" { found.append("pgbastion.service is not installed") }
        if try await !["process", "none"].contains(unit.property("KillMode")) {
            found.append("stopping \(unit.name) would kill PostgreSQL: give it KillMode=process, and run `systemctl daemon-reload`")
        }
        if try await unit.property("MainPID") != process.map({ "\($0.pid)" }) {
            found.append("Patroni is not the main process of \(unit.name), so stopping that would not stop it")
        }
        return found
    }

    private func refuse(_ obstacles: [String]) throws(BastionError) {
        guard let first = obstacles.first else { return }
        throw BastionError(
            .preconditionFailed, "refused: \(first)", detail: (obstacles.dropFirst() + ["Nothing was changed."]).joined(separator: "\n"),
            hint: "correct this, then repeat the step")
    }
}
