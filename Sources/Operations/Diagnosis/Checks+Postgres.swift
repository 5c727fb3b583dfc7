import ClusterModel

/// Categories `postgres`, `replication`, `vip` and `upgrade`.
extension DiagnosisCheck {
    private static let largestLag: UInt64 = 10 << 20
    /// One segment of the default size is being written, and one is on its way through the archive.
    private static let largestArchiveLag: UInt64 = largestLag + (32 << 20)

    static let postgres: [DiagnosisCheck] = [
        server(
            "bin_dir", .error, before: true, topics: [.machine], asks: "PostgreSQL's programs are in postgresql.bin_dir",
            hint: "install postgresql, or correct postgresql.bin_dir"
        ) { postgres in
            guard let directory = postgres.binDirectory else { return .skipped("postgresql.bin_dir is not set") }
            return postgres.missingPrograms.isEmpty
                ? .ok("\(directory)\(postgres.programVersion.map { ", version \($0)" } ?? "")")
                : .fail("\(directory) lacks \(postgres.missingPrograms.joined(separator: ", "))")
        },
        server(
            "supported", .warning, before: true, topics: [.machine], asks: "pgbastion supports this version of PostgreSQL",
            hint: "upgrade to a supported version; an existing cluster keeps running, but a new one cannot be created"
        ) { postgres in
            guard let version = postgres.programVersion else { return .skipped("the programs do not report their version") }
            let supported: ClosedRange<Int> = PostgresVersion.supported
            return supported.contains(version)
                ? .ok("PostgreSQL \(version)" + (PostgresVersion.tested.contains(version) ? "" : ", with which pgbastion is untested"))
                : .fail("PostgreSQL \(version) is not in \(supported.lowerBound) to \(supported.upperBound)")
        },
        server(
            "data_dir", .error, before: true, topics: [.machine], asks: "postgresql.data_dir is empty or holds data of that version",
            hint: "point postgresql.data_dir to the data, or postgresql.bin_dir to the programs of its version"
        ) { postgres in
            guard let directory = postgres.dataDirectory else { return .skipped("postgresql.data_dir is not set") }
            if postgres.dataIsEmpty { return .ok("\(directory) is empty: it will be initialized or cloned") }
            guard let version = postgres.dataVersion else { return .fail("\(directory) holds no PostgreSQL data") }
            if let program = postgres.programVersion, program != version {
                return .fail("\(directory) is of version \(version), the programs are of version \(program)")
            }
            return .ok("\(directory), version \(version)")
        },
        server(
            "adoption", .info, before: true, topics: [.machine], asks: "the first start changes nothing in an existing server",
            hint: "keep a value with postgresql.parameters or postgresql.local_parameters"
        ) { postgres in
            guard let changes = postgres.adoptionChanges else { return .skipped("there is no server to adopt") }
            guard !changes.isEmpty else { return .ok("no setting or access rule changes") }
            return .fail("the adoption makes \(DiagnosisCheck.count(changes.count, "change"))", detail: changes.joined(separator: "\n"))
        },
        server(
            "adoption_allowed", .error, before: true, topics: [.machine], asks: "the first start would accept an existing server",
            hint: "correct that before the first start"
        ) { postgres in
            if let refusal = postgres.adoptionRefusal { return .fail(refusal.message, hint: refusal.hint) }
            return postgres.adoptionChanges == nil ? .skipped("there is no server to adopt") : .ok("it can be adopted")
        },
        server(
            "running", .error, topics: [.postgres], asks: "the server runs",
            hint: "see the server's log and `pgbastion health`"
        ) { postgres in
            if let pid = postgres.postmasterPID { return .ok("postmaster \(pid)") }
            switch postgres.connection {
            case .connected, .refused: return .ok("it answers at \(postgres.target)")
            case .unreachable(let reason) where postgres.dataDirectory == nil:
                return .fail("no answer at \(postgres.target)", detail: reason)
            case .unreachable, nil:
                if postgres.dataDirectory == nil { return .skipped("no connection was tried") }
                return .fail("the server is not running", detail: postgres.facts?.refusal.map { "PostgreSQL does not start: \($0.reason)" })
            }
        },
        server(
            "dsn", .error, topics: [.postgres], asks: "postgresql.connect_dsn connects to the server",
            hint: "correct postgresql.connect_dsn: host, port, database, user or password"
        ) { postgres in
            if postgres.connection != .connected, let refusal = postgres.facts?.loginRefusal {
                return .fail(refusal.text, hint: refusal.advice(node: "NODE", isPrimary: postgres.facts?.server?.isInRecovery == false))
            }
            switch postgres.connection {
            case nil: return .skipped("no connection was tried")
            case .connected: return .ok("connected to \(postgres.target)")
            case .unreachable(let reason):
                guard postgres.postmasterPID != nil else { return .skipped("the server is not running") }
                return .fail("the server runs, but nothing listens at \(postgres.target)", detail: reason)
            case .refused(let state, let message):
                if state.hasPrefix("57P") { return .skipped("the server does not accept connections now: \(message)") }
                if isHBA(state, message) { return .ok("\(postgres.target) answers") }
                let isServers: Bool = ["53", "58", "XX"].contains { state.hasPrefix($0) }
                return .fail(
                    "the server refuses \(postgres.target)", detail: "\(message) (SQLSTATE \(state))",
                    hint: isServers ? "the cause is in the server; see its log and `pgbastion status`" : nil)
            }
        },
        server(
            "hba", .error, topics: [.postgres], asks: "pg_hba.conf admits the connection of postgresql.connect_dsn",
            hint: "add a line for it to pg_hba.conf above the one that rejects, then reload the server"
        ) { postgres in
            switch postgres.connection {
            case nil: return .skipped("no connection was tried")
            case .connected: return .ok("accepted")
            case .unreachable: return .skipped("the server did not answer")
            case .refused(let state, let message):
                guard isHBA(state, message) else { return .skipped("the server refused for another reason") }
                return .fail("pg_hba.conf rejects \(postgres.target)", detail: "\(message) (SQLSTATE \(state))")
            }
        },
        server(
            "roles", .error, topics: [.postgres], asks: "the superuser and the service roles exist and have the required privileges",
            hint: "the primary's daemon creates them and grants their privileges when it starts or is promoted"
        ) { postgres in
            guard let missing = postgres.missingRoles else { return .skipped("the server could not be queried") }
            guard missing.isEmpty else { return .fail("missing: \(missing.joined(separator: ", "))") }
            let rights = postgres.missingRights ?? []
            return rights.isEmpty ? .ok("they exist") : .fail(rights[0], detail: rights.joined(separator: "\n"))
        },
        ofCluster(
            "system_identifier", asks: "the data belongs to this cluster",
            hint: "the data directory is of another cluster: move it aside, then `pgbastion reinit NODE`"
        ) { facts, view in
            guard let expected = view.systemIdentifier else { return .skipped("the cluster has no data yet") }
            guard let own = facts.control?.systemIdentifier ?? facts.server?.systemIdentifier else {
                return .skipped("the data directory cannot be read")
            }
            guard own != expected else { return .ok("\(own)") }
            if let node = view.manuallyUpgradedNode, view.node(named: node)?.systemIdentifier == own, let major = facts.data?.major {
                let hint: String = "keep this data; `pgbastion resume --accept-primary \(node)` continues with it"
                return .fail("the data was upgraded to PostgreSQL \(major) by hand, and is not accepted yet", hint: hint)
            }
            let isUpgrading: Bool = view.postgresUpgrade.map { $0.isRunning || !$0.isClosed && own == $0.oldSystemIdentifier } ?? false
            return .fail(
                "it is \(own), the cluster's is \(expected)",
                hint: isUpgrading ? "keep this data: a major upgrade needs it; see `pgbastion postgres upgrade-status`" : nil)
        },
        ofCluster(
            "timeline", asks: "the server is on the primary's timeline", hint: "`pgbastion reinit NODE` when it does not follow by itself"
        ) { facts, view in
            guard let primary = view.primary, primary.phase == "serving" else { return .skipped("no primary serves") }
            guard let own = facts.server?.timeline else { return .skipped("the server could not be queried") }
            return own == primary.timeline ? .ok("timeline \(own)") : .fail("it is on timeline \(own), the primary on \(primary.timeline)")
        },
        ofCluster(
            "rewind_possible", severity: .warning, asks: "the data can be rewound: checksums or wal_log_hints",
            hint: "a former primary with more WAL must be re-cloned; enable checksums with pg_checksums, or wal_log_hints"
        ) { facts, _ in
            guard let control = facts.control else { return .skipped("pg_control cannot be read") }
            if control.hasChecksums { return .ok("data checksums") }
            return control.logHints ? .ok("wal_log_hints") : .fail("neither data checksums nor wal_log_hints are on")
        },
        server(
            "wal_settings", .error, topics: [.postgres], asks: "wal_level, max_wal_senders and fsync allow replication without loss",
            hint: "remove them from postgresql.conf and postgresql.auto.conf; pgbastion sets them"
        ) { postgres in
            guard !postgres.settings.isEmpty else { return .skipped("the server could not be queried") }
            let level = postgres.settings["wal_level"] ?? ""
            var wrong: [String] = []
            if level != "replica", level != "logical" { wrong.append("wal_level = \(level)") }
            for name in ["fsync", "full_page_writes"] where postgres.settings[name] == "off" { wrong.append("\(name) = off") }
            if let senders = postgres.settings["max_wal_senders"].flatMap({ Int($0) }), senders < 3 {
                wrong.append("max_wal_senders = \(senders)")
            }
            let raised: String = postgres.settings["effective_wal_level"].map { $0 == level ? "" : ", in effect \($0)" } ?? ""
            return wrong.isEmpty ? .ok("wal_level = \(level)\(raised)") : .fail(wrong.joined(separator: ", "))
        },
        DataProtectionChecks.archiver,
        ArchiveTimelineCheck.check,
        server(
            "supervised_by_guard", .error, topics: [.postgres], asks: "the guard owns the running server",
            hint: "restart the daemon; a server outside the guard is not stopped when the lease ends"
        ) { postgres in
            guard postgres.dataDirectory != nil else { return .skipped("pgbastion does not manage this server") }
            guard let pid = postgres.postmasterPID else { return .skipped("the server is not running") }
            return postgres.guardedPID == pid ? .ok("postmaster \(pid)") : .fail("postmaster \(pid) does not belong to the guard")
        },
    ]

    static let replication: [DiagnosisCheck] = [
        cluster("replication", "streaming", .error, asks: "every replica streams", hint: "see `pgbastion lag` and the replica's log") {
            view in
            let replicas = view.replicas.filter { $0.isReplayingArchive != true || $0.job.obstacle != nil }
            guard !replicas.isEmpty else { return .skipped(view.replicas.isEmpty ? "there is no replica" : "no replica should stream") }
            let idle = replicas.filter { $0.streaming != true }
            guard !idle.isEmpty else { return .ok(count(replicas.count, "replica") + " stream") }
            let obstacles = idle.compactMap { node in node.job.obstacle.map { "\(node.name): \($0)" } }
            return .fail(
                idle.map { "\($0.name) is \($0.state)" }.joined(separator: ", "),
                detail: obstacles.isEmpty ? nil : obstacles.joined(separator: "\n"))
        },
        cluster("replication", "lag", .warning, asks: "no replica is more than 10 MiB behind", hint: "see `pgbastion lag -o wide`") {
            view in
            let replicas = view.replicas
            guard !replicas.isEmpty else { return .skipped("there is no replica") }
            let behind = replicas.filter { ($0.lagBytes ?? 0) > ($0.isReplayingArchive == true ? largestArchiveLag : largestLag) }
            if !behind.isEmpty {
                return .fail(
                    behind.map { "\($0.name) is \(SizeValue(bytes: $0.lagBytes ?? 0).description) behind" }.joined(separator: ", "))
            }
            let unknown = replicas.filter { $0.lagBytes == nil }
            guard unknown.isEmpty else { return .skipped("unknown for \(unknown.map { "\($0.name)" }.joined(separator: ", "))") }
            return .ok("at most \(SizeValue(bytes: replicas.compactMap(\.lagBytes).max() ?? 0))")
        },
        cluster(
            "replication", "slots", .warning, asks: "no inactive slot keeps WAL",
            hint: "bring its consumer back, or drop it: `pgbastion slot drop NODE SLOT`"
        ) { view in
            let idle = view.nodes.flatMap { node in
                node.slots.filter {
                    !$0.isActive && ($0.retainedBytes ?? 0) > (64 << 20) || $0.walStatus == "lost" || $0.walStatus == "unreserved"
                }
                .map { slot in
                    "slot \(slot.name) on \(node.name) is \(slot.isActive ? "active" : "inactive") and keeps "
                        + SizeValue(bytes: slot.retainedBytes ?? 0).description + (slot.walStatus.map { " (\($0))" } ?? "")
                }
            }
            guard view.primaryNode?.healthy == true else { return .skipped("the primary could not be queried") }
            let all = view.leftLogicalSlots.map(\.text) + idle
            return all.isEmpty
                ? .ok(count(view.nodes.map(\.slots.count).reduce(0, +), "slot")) : .fail(all[0], detail: all.joined(separator: "\n"))
        },
        cluster(
            "replication", "logical_slots", .warning, asks: "logical replication consumers can continue after a failover",
            hint: "a new slot is copied within minutes; see docs/logical-replication.md"
        ) { view in
            guard let primary = view.primaryNode else { return .skipped("no primary is known") }
            let slots = primary.slots.carried
            guard !slots.isEmpty else { return .ok("there is no logical slot") }
            let missing = view.missingLogicalSlots
            return missing.isEmpty
                ? .ok(count(slots.count, "logical slot") + " on every candidate")
                : .fail(missing[0], detail: missing.joined(separator: "\n"))
        },
        shared("replication", "synchronous.not_degraded", .warning, hint: "bring replicas back; see `pgbastion lag`"),
        shared("replication", "no_long_transaction", .warning, hint: "see pg_stat_activity; a switchover waits for it"),
        DiagnosisCheck(
            "replication", "replay_running", .error, needs: .daemon, named: true, topics: [.postgres],
            asks: summary("replay_running"), hint: "SELECT pg_wal_replay_resume() on that node"
        ) { subject in
            guard let postgres = subject.diagnosis?.postgres else { return .ok("a witness replays nothing") }
            guard let server = postgres.facts?.server, let name = subject.diagnosis?.node else {
                return .skipped("the server could not be queried")
            }
            guard server.isInRecovery else { return .ok("it is not in recovery") }
            // The server itself was asked: that is newer than what the leader knows of it.
            let node = JSONValue.record([("name", .string("\(name)")), ("replay_paused", .bool(server.isReplayPaused))])
            return ask("replay_running", [("node", .string("\(name)"))], of: .record([("nodes", .array([node]))]))
        },
    ]

    static let vip: [DiagnosisCheck] = [
        address("configured", .info, asks: "all nodes have the same virtual IP configured") { facts, subject in
            let address = facts.configuration["vip.address"] ?? ""
            let others = subject.known.filter { $0.diagnosis.configuration["vip.address"] != address }.map { "\($0.node)" }
            return others.isEmpty ? .ok(address) : .fail("\(others.joined(separator: ", ")) have another address or none")
        },
        address("interface", .error, before: true, asks: "the interface exists", hint: "correct vip.interface; see `ip link`") { facts, _ in
            guard let exists = facts.vip.interfaceExists else { return .skipped("the interfaces could not be listed") }
            let name = facts.vip.interface ?? ""
            return exists ? .ok(name) : .fail("there is no interface \(name)")
        },
        address(
            "capability", .error, before: true, asks: "the daemon may set addresses (CAP_NET_ADMIN) and announce them (CAP_NET_RAW)",
            hint: "AmbientCapabilities=CAP_NET_ADMIN CAP_NET_RAW in the unit"
        ) { facts, _ in
            guard facts.isDaemon else { return .skipped("the capabilities of the daemon are set by its unit, not by this shell") }
            let missing = ["net_admin", "net_raw"].filter { !facts.machine.capabilities.contains($0) }
            return missing.isEmpty ? .ok("both") : .fail("missing: " + missing.map { "CAP_" + $0.uppercased() }.joined(separator: ", "))
        },
        address("owner", .error, needs: .daemon, asks: "one node holds the address", hint: "see `pgbastion vip`") { _, subject in
            guard let view = subject.view else { return .skipped("no daemon answered") }
            return view.vipOwner.map { .ok("\($0) holds it") } ?? .fail(view.vipReason ?? "no node holds it")
        },
        address(
            "not_duplicated", .error, needs: .daemon, asks: "no other machine answers for the address",
            hint: "find the host with that MAC address and remove the virtual IP from it"
        ) { facts, _ in
            facts.vip.duplicateHardwareAddress.map { .fail("\($0) answers for it as well") } ?? .skipped("the network was not probed")
        },
    ]

    static let upgrade: [DiagnosisCheck] = [
        shared(
            "upgrade", "upgrade.version_skew", .warning, hint: "finish the rolling upgrade; see `pgbastion version --cluster`"),
        machine(
            "upgrade", "rollback_copy", .info, asks: "the previous binary is kept beside the present one and runs",
            hint: "`make install` and the packages keep it as pgbastion.backup"
        ) { facts in
            let copy = facts.rollbackCopy
            guard copy.exists else { return .fail("there is no \(copy.path)") }
            return copy.version.map { .ok("\(copy.path) is version \($0)") } ?? .fail("\(copy.path) cannot be run")
        },
        machine(
            "upgrade", "daemon_restarted", .warning, asks: "the daemon runs the program that is installed",
            hint: "`pgbastion node restart NODE --daemon`: PostgreSQL keeps running"
        ) { facts in
            guard let isInstalled = facts.machine.daemonIsInstalled else { return .skipped("no daemon reported its program") }
            return isInstalled
                ? .ok("the daemon runs the installed program")
                : .fail("the daemon still runs version \(facts.version) from before an upgrade")
        },
        machine(
            "upgrade", "server_restarted", .warning, asks: "PostgreSQL runs the program that is installed",
            hint: "`pgbastion node restart NODE`, replicas first; a switchover before the primary's turn makes it short"
        ) { facts in
            guard facts.kind == .data else { return .skipped("this node is a witness") }
            guard let isInstalled = facts.postgres?.serverIsInstalled else { return .skipped("the server's process could not be seen") }
            return isInstalled
                ? .ok("PostgreSQL runs the installed program") : .fail("PostgreSQL still runs the program from before an upgrade")
        },
        DiagnosisCheck(
            "upgrade", "feature_level", .info, needs: .daemon, topics: [.raft], asks: "the cluster uses no feature this node lacks",
            hint: "upgrade this node"
        ) { subject in
            guard let raft = subject.diagnosis?.raft else { return .skipped("the node could not be queried") }
            let text = "level \(raft.featureLevel), this node has \(raft.supportedFeatureLevel)"
            return raft.featureLevel <= raft.supportedFeatureLevel ? .ok(text) : .fail(text)
        },
        DiagnosisCheck(
            "upgrade", "finalized", .info, needs: .cluster, asks: "the last upgrade is finalized",
            hint: "when you no longer need a rollback, run `pgbastion upgrade finalize`"
        ) { subject in
            guard let level = subject.view?.featureLevel else { return .skipped("the feature level is not known") }
            guard let available = subject.view?.availableFeatureLevel else { return .ok("feature level \(level)") }
            return .fail("every member supports feature level \(available), and the cluster is still at level \(level)")
        },
    ]

    /// The server answered and said that no line of pg_hba.conf lets this connection in.
    private static func isHBA(_ state: String, _ message: String) -> Bool { state == "28000" && message.contains("pg_hba.conf") }

    private static func server(
        _ name: String, _ severity: Severity, before: Bool = false, topics: Set<DiagnosisTopic>, asks: String, hint: String? = nil,
        _ judge: @escaping @Sendable (PostgresDiagnosis) -> DiagnosisVerdict
    ) -> DiagnosisCheck {
        configured("postgres", name, severity, before: before, topics: topics, asks: asks, hint: hint) { facts in
            guard facts.kind == .data else { return .skipped("this node is a witness") }
            return facts.postgres.map(judge) ?? .skipped("the server was not examined")
        }
    }

    private static func ofCluster(
        _ name: String, severity: Severity = .error, asks: String, hint: String,
        _ judge: @escaping @Sendable (PostgresFacts, ClusterView) -> DiagnosisVerdict
    ) -> DiagnosisCheck {
        DiagnosisCheck("postgres", name, severity, needs: .daemon, topics: [.postgres], asks: asks, hint: hint) { subject in
            guard subject.diagnosis?.kind == .data else { return .skipped("this node is a witness") }
            guard let facts = subject.diagnosis?.postgres?.facts, let view = subject.view else {
                return .skipped("the server was not examined")
            }
            return judge(facts, view)
        }
    }

    private static func address(
        _ name: String, _ severity: Severity, needs: Need = .machine, before: Bool = false, asks: String, hint: String? = nil,
        _ judge: @escaping @Sendable (NodeDiagnosis, DiagnosisSubject) -> DiagnosisVerdict
    ) -> DiagnosisCheck {
        DiagnosisCheck("vip", name, severity, needs: needs, before: before, topics: [.machine], asks: asks, hint: hint) { subject in
            guard let facts = subject.diagnosis, facts.configuration.isReadable else { return .skipped("the configuration cannot be read") }
            guard facts.configuration["vip.address"] != nil else { return .skipped("no virtual IP is configured") }
            return judge(facts, subject)
        }
    }
}

extension ClusterView {
    fileprivate var replicas: [NodeView] { nodes.filter { $0.kind == .data && $0.name != primary?.name } }
}
