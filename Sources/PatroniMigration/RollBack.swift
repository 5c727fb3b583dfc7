import BackupArchive
import ClusterModel
import ConfigFiles
import FailoverCore
import Glibc
import Host
import LocalNode
import NodeCore
import PostgresControl
import RaftIO

/// Gives one node back to a paused Patroni (decision 0056). Every step can be repeated.
///
/// - Safety: The primary leaves first, after it has paused the cluster. The replicas' daemons then promote nobody, and no lease is left
///   that could expire when they stop.
struct RollBack {
    static let pauseReason: String = "rolling back to Patroni"
    static let unfinished: String = "a rollback is unfinished: run `pgbastion migrate step resume` on the primary"

    let site: MigrationSite

    private var configuration: NodeConfiguration { site.configuration }
    private var membership: MembershipRecord? { MembershipFiles(configuration: configuration).record }

    package func run() async throws(BastionError) -> String {
        guard var record = site.record else {
            guard site.hasRaftState else { return "\(site.name) is not managed by pgbastion; there is nothing to roll back" }
            throw BastionError(.preconditionFailed, "cannot roll back \"\(site.name)\": no migration of this node is in progress")
        }
        if !record.mayLeave {
            if site.hasRaftState { try await obtainLeave() }
            if site.hasRaftState, !site.isStandby, configuration.raft.join {
                let state: JSONValue = try await site.ask(operation: "state.export")
                record.standbys = Self.standbysInForce(state: state, primary: site.name) ?? record.standbys
            }
            record.mayLeave = true
            try await site.asServiceUser { [record] () throws(BastionError) in try record.save(for: configuration) }
        }
        let patroni: SystemdUnit = SystemdUnit(name: record.patroniUnit)
        try await SystemdUnit.pgbastion.run(verb: "disable")
        if record.wasEnabled { try await patroni.run(verb: "enable") }
        try await SystemdUnit.pgbastion.run(verb: "stop")
        try await endGuardAndProxy()
        // A Patroni that runs has its own names in force.
        let holdsNames: Bool = !site.isStandby && site.patroniProcess == nil
        let names: String? = holdsNames ? record.standbys?.standbyNames(cluster: membership?.clusterID) : nil
        let configFile: String = record.configFile
        // Patroni names only the replicas that it has back, which may be fewer than the count.
        let overridesPatroni: Bool = (record.standbys?.required ?? 0) > 1
        try await site.asServiceUser { () async throws(BastionError) in
            try site.files(configFile: configFile).restoreOriginals(holding: names, overridesPatroni: overridesPatroni)
            if PostmasterPIDFile(dataDirectory: site.dataDirectory)?.runningServer == nil { try await startServer(configFile: configFile) }
        }
        try await patroni.run(verb: "start")
        try await Polling.wait(for: "Patroni to manage \(site.name)") { () async throws(BastionError) in
            try await site.patroni().cluster.members.contains { $0.name == site.name && $0.isRunning && $0.isLeader != site.isStandby }
        }
        return "Patroni manages \(site.name) again; pgbastion's state is in \(try moveStateAside(record: record))"
    }

    /// Safety: only on Patroni's leader. Without one, resumed replicas would promote themselves beside pgbastion's primary.
    func resume(keepsPause: Bool) async throws(BastionError) -> String {
        guard site.record == nil else {
            throw BastionError(
                .preconditionFailed, "node \"\(site.name)\" has not been rolled back", hint: "run `pgbastion migrate step roll-back` first")
        }
        let (source, cluster) = try await site.patroni()
        guard !site.isStandby, cluster.leader?.name == site.name, let configFile = source.configFile else {
            throw BastionError(.preconditionFailed, "node \"\(site.name)\" is not Patroni's leader", hint: "run this step on the primary")
        }
        let files: PatroniFiles = site.files(configFile: configFile)
        let off: PatroniOverride = .synchronousModeOff(in: source.dynamic)
        if try files.holdsStandbyNames || off.isPending {
            if off.original.isSynchronousMode { try await renewSynchronousStandbys(off: off, source: source, configFile: configFile) }
            try await site.asServiceUser { () throws(BastionError) in try files.releaseStandbyNames() }
            // Patroni has not replaced the held names, so they are in force until it reloads the server.
            if !off.original.isSynchronousMode, let patroni = source.process { HostProcess(pid: patroni.pid).signal(SIGHUP) }
        }
        guard !keepsPause else { return "Patroni manages the cluster, and stays paused" }
        try await PatroniAPI(local: source.local).set(paused: false)
        return "Patroni manages the cluster, with automatic failover"
    }

    /// Safety: after its restart, Patroni 3.0 believes its store that it has a synchronous standby, but leaves the setting out of every
    /// `postgresql.conf` that it writes. Turning its mode off and on makes it choose anew. The held names are in force meanwhile.
    private func renewSynchronousStandbys(off: PatroniOverride, source: PatroniSource, configFile: String) async throws(BastionError) {
        let api: PatroniAPI = try PatroniAPI(local: source.local)
        let hint: String = "let this node change Patroni's configuration (restapi.allowlist), then repeat this step"
        // In strict mode Patroni would begin with `*`, which overrides the held names and waits for one standby only.
        let strictOff: PatroniOverride = .strictModeOff(in: source.dynamic)
        let suspendsStrictMode: Bool = try site.files(configFile: configFile).holdsStandbyNames && strictOff.original.isOn
        try await api.patch(change: off.applyingPatch, hint: hint)
        if suspendsStrictMode { try await api.patch(change: strictOff.applyingPatch, hint: hint) }
        try await waitForStandbys(areChosen: false, configFile: configFile)
        try await site.asServiceUser { () throws(BastionError) in try site.files(configFile: configFile).deleteOverride() }
        try await api.patch(change: off.restoringPatch, hint: hint)
        try await waitForStandbys(areChosen: true, configFile: configFile)
        if suspendsStrictMode { try await api.patch(change: strictOff.restoringPatch, hint: hint) }
    }

    private func waitForStandbys(areChosen: Bool, configFile: String) async throws(BastionError) {
        let subject: String = "Patroni to \(areChosen ? "choose" : "forget") its synchronous standbys"
        try await Polling.wait(for: subject) { () async throws(BastionError) in
            guard let text = Files.text(of: configFile) else { return false }
            let isWritten: Bool = SettingsText(text).names.contains("synchronous_standby_names")
            let isStored: Bool = try await site.patroni().cluster.members.contains(where: \.isSynchronous)
            return isWritten == areChosen && isStored == areChosen
        }
    }

    // MARK: Leaving the cluster

    private func obtainLeave() async throws(BastionError) {
        let peers: [PeerEndpoint] = (membership?.peers ?? []).filter { $0.name != configuration.node.name }
        let state: JSONValue
        do throws(BastionError) { state = try await site.ask(operation: "state.export") } catch {
            guard !peers.isEmpty else { return }
            throw BastionError(
                error.code, error.message, detail: error.detail, hint: "run `systemctl start pgbastion`, then repeat this step")
        }
        guard let primary = state.text(at: "primary.name") else {
            guard peers.isEmpty || site.isStandby else { throw notPrimary }
            return
        }
        if primary == site.name { return try await pauseCluster(state: state) }
        guard site.isStandby else { throw notPrimary }
        guard let peer = peers.first(where: { $0.name.rawValue == primary }) else { return }
        do throws(BastionError) { _ = try await BootstrapCheck(configuration: configuration).hello(host: peer.host, port: peer.port) } catch
        {
            return
        }
        throw BastionError(
            .preconditionFailed, "the primary \"\(primary)\" is still managed by pgbastion", detail: "Nothing was changed.",
            hint: "run `pgbastion migrate step roll-back` on \(primary) first, then repeat this step")
    }

    /// Safety: after a switchover, the rule in force may differ from the one that the migration began with.
    ///
    /// - Parameter state: The cluster's `state export`.
    /// - Returns: nil if the cluster does not replicate synchronously.
    static func standbysInForce(state: JSONValue, primary: String) -> InheritedStandbys? {
        guard let mode = state.text(at: "synchronous.mode"), mode != "off" else { return nil }
        let members: [JSONValue] = state["nodes"]?.elements ?? []
        var nodes: [NodeName] = []
        for member in members {
            guard let text = member.text(at: "name"), text != primary, let name = NodeName(text) else { continue }
            if member.text(at: "role") != "witness", member.member(at: "tags.nosync")?.isOn != true { nodes.append(name) }
        }
        guard !nodes.isEmpty else { return nil }
        let count: Int = Int(state.text(at: "synchronous.required") ?? "") ?? 1
        return InheritedStandbys(nodes: nodes, required: min(max(count, 1), nodes.count))
    }

    private var notPrimary: BastionError {
        BastionError(
            .preconditionFailed, "the server of \"\(site.name)\" is neither the primary nor a standby", detail: "Nothing was changed.",
            hint: "wait until `pgbastion status` shows a primary and this node streaming")
    }

    private func pauseCluster(state: JSONValue) async throws(BastionError) {
        // A pause that ends by itself would allow a failover later.
        if state.text(at: "paused.until") != nil { try await site.ask(operation: "resume") }
        try await site.ask(operation: "pause", input: ["reason": .string(Self.pauseReason)])
        // A running operation may change the primary. Right after a take-over, the adoption itself is still running.
        var paused: JSONValue = state
        try await Polling.wait(for: "the running operation to end") { () async throws(BastionError) in
            paused = try await site.ask(operation: "state.export")
            return paused.member(at: "operations.active")?.elements?.isEmpty == true
        }
        guard paused.text(at: "primary.name") == site.name, !site.isStandby else {
            throw BastionError(.preconditionFailed, "the primary is changing", hint: "repeat this step when `pgbastion status` shows one")
        }
    }

    /// An adopted server outlives a guard that is killed. One that the guard has started cannot, and is shut down cleanly.
    private func endGuardAndProxy() async throws(BastionError) {
        let guards: [Int32] = HostProcess.all(withArguments: ["guard", "--state-dir", configuration.node.stateDirectory]).map(\.pid)
        let proxies: [Int32] = HostProcess.all(withArguments: ProxyArguments.arguments(runDirectory: configuration.node.runDirectory)).map(
            \.pid)
        let parent: Int32? = PostmasterPIDFile(dataDirectory: site.dataDirectory)?.runningServer.flatMap { HostProcess(pid: $0).parent }
        let feedsWatchdog: Bool = guards.contains { HostProcess(pid: $0).openFiles.contains(configuration.watchdog.device) }
        for pid in guards { HostProcess(pid: pid).signal(pid == parent ? SIGTERM : SIGKILL) }
        for pid in proxies { HostProcess(pid: pid).signal(SIGTERM) }
        try await Polling.wait(for: "the guard to end") { () throws(BastionError) in !guards.contains { HostProcess(pid: $0).isRunning } }
        if feedsWatchdog { try disarmWatchdog() }
    }

    /// Source: Linux watchdog API, "Magic Close feature".
    private func disarmWatchdog() throws(BastionError) {
        guard OpenFile(configuration.watchdog.device, flags: O_WRONLY)?.write([UInt8(ascii: "V")]) == true else {
            throw BastionError(.io, "could not disarm \"\(configuration.watchdog.device)\"", detail: SystemError.last.text)
        }
    }

    /// A paused Patroni starts no server.
    private func startServer(configFile: String) async throws(BastionError) {
        let log: String = configuration.node.stateDirectory + "/postgresql-after-rollback.log"
        let tool: ExternalTool = ExternalTool(program: "\(site.postgres.binDirectory ?? "")/pg_ctl", timeout: .seconds(330))
        let outcome: ExternalTool.Outcome = try await tool.run([
            "start", "--wait", "--timeout=300", "--pgdata=\(site.dataDirectory)", "--log=\(log)", "--options=--config-file='\(configFile)'",
        ])
        guard outcome.exitStatus == 0 else {
            throw BastionError(.failed, "could not start PostgreSQL", detail: outcome.errorLines.last, hint: "see \(log)")
        }
    }

    /// So that the migration can be run again. The record goes last.
    ///
    /// - Returns: Where it is now.
    private func moveStateAside(record: MigrationRecord) throws(BastionError) -> String {
        let (state, own): (String, String) = (configuration.node.stateDirectory, MigrationRecord.directory(for: configuration))
        if site.hasRaftState { try site.recovery.moveAside(to: site.recovery.swap.sibling("reset", try site.recovery.stamp().compact)) }
        if let path = MembershipFiles(configuration: configuration).dataRecordPath { FileEntry(path).delete() }
        let staying: [String] = record.formerEntries + ["runs", "raft", "postgresql-after-rollback.log", MigrationRecord.directoryName]
        for entry in Files.names(in: state) where !staying.contains(entry) {
            try site.move(from: "\(state)/\(entry)", to: "\(own)/\(entry)")
        }
        let archive: String = try site.archivePath(outcome: "rolled-back")
        try site.move(from: own, to: archive)
        return archive
    }
}
