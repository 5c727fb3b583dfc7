import ClusterModel

/// PostgreSQL and its safety: postgresql, failover, watchdog, synchronous, standby_cluster.
extension NodeConfiguration {
    package struct PostgreSQL: Sendable, Hashable {
        package var binDirectory: String?
        package var dataDirectory: String?
        package var upgradeBinDirectory: String?
        package var connection = ConnectionSettings()
        package var port: TCPPort = 5432
        package var portOrigin = PortOrigin.standard
        package var superuser = "postgres"
        package var replicationUser = "replicator"
        package var healthInterval = Duration.seconds(1)
        package var healthTimeout = Duration.seconds(3)
        /// Bytes per second; nil is unlimited.
        package var cloneMaxRate: SizeValue?
        package var managesHBA = true
        package var upstreamSSLMode: UpstreamSSLMode?
        package var clone = Clone()
        package var bootstrap = Bootstrap()
        package var permanentSlots: [PermanentSlot] = []
        /// Empty: all addresses, or only `node.address` if that is a loopback address.
        package var listenAddresses: [String] = []
        package var initdbOptions: [String] = []
        /// The managed settings of a cluster that this node creates.
        package var initialParameters: [String: String] = [:]
        /// They override the managed settings on this node.
        package var localParameters: [String: String] = [:]

        package enum UpstreamSSLMode: String, Sendable, Hashable, CaseIterable {
            case disable, prefer, require
            case verifyCA = "verify-ca"
            case verifyFull = "verify-full"
        }

        /// Why the port is what it is (K14); logged at start.
        package enum PortOrigin: String, Sendable, Hashable {
            case configured = "postgresql.port"
            case connectDSN = "the port in postgresql.connect_dsn"
            case standard = "PostgreSQL's default"
            case besideProxy = "a proxy port is 5432"
        }
    }

    package struct Failover: Sendable, Hashable {
        /// nil: the cluster keeps the one it has.
        package var primaryLease: Duration?
        /// The lease as far as this file can tell.
        var likelyLease: Duration { primaryLease ?? LeaseTimes.ofNewCluster }
        package var restartHold = Duration.seconds(60)
        package var confirmationPeriod = Duration.zero
        /// nil is unlimited (0 in the file).
        package var maxLagThreshold: SizeValue? = SizeValue(bytes: 1 << 20)
        package var pauseLease = Duration.seconds(30)
        package var unresponsiveAfter = Duration.seconds(30)
        package var diskStallTimeout: Duration = .seconds(10)
        package var suspensionTimeout: Duration = .seconds(60)
        package var primaryStartTimeout = Duration.seconds(30)
        package var promoteTimeout = Duration.seconds(10)
        package var onPostmasterCrash = CrashReaction.auto

        package enum CrashReaction: String, Sendable, Hashable, CaseIterable { case auto, restart, promote }
    }

    package struct Watchdog: Sendable, Hashable {
        package var mode = Mode.off
        package var device = "/dev/watchdog"
        package var timeLimit = Duration.seconds(2)

        package enum Mode: String, Sendable, Hashable, CaseIterable { case off, automatic, required }
    }

    package struct Synchronous: Sendable, Hashable {
        /// nil: the cluster keeps the mode it has.
        package var mode: Mode?
        /// nil: the cluster keeps the count it has.
        package var nodeCount: Int?
        package var namesStandbys: Bool = false
        package var degradeAfter = Duration.seconds(3)

        package enum Mode: String, Sendable, Hashable, CaseIterable { case auto, off, quorum, strict }
    }

    package struct StandbyCluster: Sendable, Hashable {
        /// Always given: a section without it is refused.
        package var host = HostAddress.loopback
        package var port: TCPPort = 5432
        package var slot: String?
    }
}

extension ConfigurationKey {
    private static let waits: ClosedRange<Duration> = .seconds(1) ... .seconds(3600)
    private static let checkTimes: ClosedRange<Duration> = .milliseconds(100) ... .seconds(600)

    static let postgresqlKeys: [ConfigurationKey] = [
        Self(
            "postgresql.bin_dir", \.postgresql, \.binDirectory, .optional(.path),
            "directory of PostgreSQL's programs; needed with postgresql.data_dir", example: "/usr/lib/postgresql/16/bin"),
        Self(
            "postgresql.data_dir", \.postgresql, \.dataDirectory, .optional(.path),
            "when set, pgbastion starts, stops and supervises this server", example: "/var/lib/postgresql/16/main"),
        Self(
            "postgresql.upgrade_bin_dir", \.postgresql, \.upgradeBinDirectory, .optional(.path),
            "directory of the new version's programs in a major upgrade", .reload,
            standard: "postgresql.bin_dir with the new version's number", example: "/usr/lib/postgresql/18/bin"),
        Self(
            "postgresql.connect_dsn", \.postgresql, \.connection, .connection,
            "connection string in keyword or URI form, with one host, which may be a socket directory; a password in it is never logged"),
        Self(
            "postgresql.port", \.postgresql, \.port, .port, "port of the server",
            standard: "the one in postgresql.connect_dsn, else 5432, or 5434 when a proxy port is 5432", follows: "postgresql.connect_dsn"),
        Self(
            "postgresql.listen_addresses", \.postgresql, \.listenAddresses, .listenAddresses,
            "where the server listens; must include node.address", standard: "all, or node.address if that is a loopback address",
            example: "[\"*\"]"),
        Self("postgresql.superuser", \.postgresql, \.superuser, .role, "superuser role for the daemon's sessions", .cluster),
        Self("postgresql.replication_user", \.postgresql, \.replicationUser, .role, "role for replication", .cluster),
        Self(
            "postgresql.upstream_sslmode", \.postgresql, \.upstreamSSLMode, .optional(.choice),
            "libpq's sslmode for a standby cluster's upstream, without required channel binding", .cluster,
            standard: "require, with channel binding", example: "require"),
        Self("postgresql.health_interval", \.postgresql, \.healthInterval, .duration(checkTimes), "time between SQL checks", .reload),
        Self("postgresql.health_timeout", \.postgresql, \.healthTimeout, .duration(checkTimes), "timeout of one health check", .reload),
        Self("postgresql.clone_max_rate", \.postgresql, \.cloneMaxRate, .rate, "clone rate limit, in bytes per second"),
        Self("postgresql.manage_hba", \.postgresql, \.managesHBA, .flag, "pgbastion keeps its block in pg_hba.conf; false: it only checks"),
        Self(
            "postgresql.permanent_slots", \.postgresql, \.permanentSlots,
            .list(of: "a slot: NAME, or NAME:DATABASE:PLUGIN for a logical one") { PermanentSlot($0) },
            "replication slots that are created on every primary and never dropped", [.reload, .cluster],
            example: "[archive, orders:shop:pgoutput]"),
        Self(
            "postgresql.initdb", \.postgresql, \.initdbOptions, .initdbOptions,
            "options for a new cluster, added to --data-checksums --encoding=UTF8 --locale=C.UTF-8", standard: "none",
            example: "[--locale=de_DE.UTF-8]"),
        Self(
            "postgresql.parameters", \.postgresql, \.initialParameters, .settings(isLocal: false),
            "cluster-wide settings, read once when this node creates the cluster; change them later with pgconfig set", standard: "none",
            example: "{max_connections: 200, shared_buffers: 2GB}"),
        Self(
            "postgresql.local_parameters", \.postgresql, \.localParameters, .settings(isLocal: true),
            "settings of this node's server, which override the cluster-wide ones", .reload, standard: "none",
            example: "{log_directory: /var/log/postgresql}"),
    ]

    static let failoverKeys: [ConfigurationKey] = [
        Self(
            "failover.primary_lease", \.failover.primaryLease, .optional(.duration(.seconds(1) ... .seconds(60))),
            "lease timeout: how long a primary may write without renewal; renewed every tenth of it", [.reload, .cluster],
            standard: "the cluster's current value; \(TypedQuantity.text(LeaseTimes.ofNewCluster)) in a new one", example: "3s"),
        Self(
            "failover.restart_hold", \.failover.restartHold, .duration(.seconds(1) ... .seconds(600)),
            "how long failover is suppressed while the primary's daemon restarts; at least the lease", [.reload, .cluster]),
        Self(
            "failover.confirmation_period", \.failover.confirmationPeriod, .duration(.zero ... .seconds(3600)),
            "extra delay between lease expiry and an automatic promotion", [.reload, .cluster]),
        Self(
            "failover.max_lag_threshold", \.failover.maxLagThreshold, .limit,
            "a replica further behind is not promoted automatically in synchronous mode off; 0 is unlimited", [.reload, .cluster]),
        Self(
            checked: "failover.fencing_enabled", .alwaysOn(hint: "remove the key; without fencing two servers could accept writes"),
            "cannot be switched off; false is an error", example: "true"),
        Self(
            checked: "failover.split_brain_protection", .alwaysOn(hint: "remove the key; without fencing two servers could accept writes"),
            "cannot be switched off; false is an error", example: "true"),
        Self(
            "failover.pause_lease", \.failover.pauseLease, .duration(.seconds(1) ... .seconds(600)),
            "the lease while paused; at least failover.primary_lease", [.reload, .cluster]),
        Self(
            "failover.unresponsive_after", \.failover.unresponsiveAfter, .duration(waits),
            "fail over after health checks have failed this long, if a replica has all commits; a server that hangs with all its "
                + "processes, or whose postmaster was stopped by a signal, is replaced after 4 s", [.reload, .cluster]),
        Self(
            "failover.disk_stall_timeout", \.failover.diskStallTimeout, .duration(.seconds(5) ... .seconds(3600)),
            "fail over after one write on the primary's disk has taken this long, if another node's disk works; an I/O error counts at once",
            [.reload, .cluster]),
        Self(
            "failover.suspension_timeout", \.failover.suspensionTimeout, .duration(.zero ... .seconds(3600)),
            "how long a primary whose lease has expired stays suspended, with its sessions, before it is killed; 0s kills it at once",
            .cluster),
        Self(
            "failover.primary_start_timeout", \.failover.primaryStartTimeout, .duration(waits),
            "how long a primary may take to start before a failover", [.reload, .cluster]),
        Self(
            "failover.promote_timeout", \.failover.promoteTimeout, .duration(waits),
            "how long a promotion may make no progress", [.reload, .cluster]),
        Self(
            "failover.on_postmaster_crash", \.failover.onPostmasterCrash, .choice,
            "auto: promote a complete replica, else restart; or always one of them", [.reload, .cluster]),
        Self(
            "watchdog.mode", \.watchdog.mode, .choice,
            "a device that resets the machine when the guard cannot stop PostgreSQL in time; automatic: where it can be used; required: "
                + "without it the node is never promoted", .cluster),
        Self("watchdog.device", \.watchdog.device, .path, "the device; the service user must be able to write to it"),
        Self(
            "watchdog.time_limit", \.watchdog.timeLimit, .duration(.seconds(1) ... .seconds(45)),
            "the device resets the machine this long after the last ping; whole seconds, at most three quarters of the lease"),
        Self(
            "synchronous.mode", \.synchronous.mode, .optional(.choice),
            "while no replica streams, strict blocks commits and quorum goes on alone; auto blocks with three or more data nodes",
            [.reload, .cluster], standard: "the cluster's current value; auto in a new one", example: "auto"),
        Self(
            "synchronous.node_count", \.synchronous.nodeCount, .optional(.integer(1...15)),
            "how many replicas confirm each commit; with fewer, strict blocks and the other modes wait for those that are left",
            [.reload, .cluster], standard: "the cluster's current value; 1 in a new one", example: "1"),
        Self(
            "synchronous.named_standbys", \.synchronous.namesStandbys, .flag,
            "commits wait for the same node_count replicas, as with Patroni's synchronous_mode: true; false: for the fastest ones",
            [.reload, .cluster]),
        Self(
            "synchronous.degrade_after", \.synchronous.degradeAfter, .duration(.milliseconds(100) ... .seconds(3600)),
            "a replica that is unreachable this long leaves the synchronous set", .cluster),
    ]

    static let standbyClusterKeys: [ConfigurationKey] = [
        Self(
            "standby_cluster.host", \.standbyCluster, \.host, .host, "host of the cluster that a new cluster follows", .cluster,
            example: "db.example.org"),
        Self("standby_cluster.port", \.standbyCluster, \.port, .port, "the port of its primary", .cluster),
        Self(
            "standby_cluster.slot", \.standbyCluster, \.slot, .optional(.slot),
            "physical slot there; created if missing", .cluster, example: "standby"),
    ]
}

extension ValueKind where Value == ConnectionSettings {
    fileprivate static var connection: ValueKind {
        ValueKind(expected: "a text", form: .text, isSecret: true) { reader in
            guard let text = reader.value("a text", { text, _ in text }) else { return nil }
            do throws(ConnectionSettings.Problem) {
                return try ConnectionSettings(parsing: text)
            } catch {
                // The value is never quoted: it may hold a password (K14).
                reader.collector.error(about: reader.name, "\(reader.name) cannot be used: \(error.reason)")
                return nil
            }
        } show: {
            ShownValue(text: $0.description, secret: $0.password)
        }
    }
}

extension ValueKind where Value == String {
    fileprivate static var role: ValueKind {
        ValueKind("the name of a role, 1 to 63 bytes") { text, _ in (1...63).contains(text.utf8.count) ? text : nil }
    }

    fileprivate static var slot: ValueKind {
        ValueKind("a slot name: 1 to 63 of a-z, 0-9 and \"_\"", .pattern("^[a-z0-9_]{1,63}$")) { text, _ in
            let isName =
                (1...63).contains(text.utf8.count)
                && text.utf8.allSatisfy { (48...57).contains($0) || (97...122).contains($0) || $0 == UInt8(ascii: "_") }
            return isName ? text : nil
        }
    }
}
