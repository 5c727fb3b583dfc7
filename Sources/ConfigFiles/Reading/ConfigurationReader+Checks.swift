import ClusterModel

/// What concerns more than one key: ports, tokens, times of consensus and lease.
extension ConfigurationReader {
    func check(_ configuration: NodeConfiguration) {
        checkVersion(configuration.version)
        if IPHost(configuration.node.address.text)?.isWildcard == true {
            collector.warning(
                about: "node.address", "node.address \(configuration.node.address) is not reachable by the other nodes",
                hint: "set the address that this machine has in their network")
        }
        checkTags(configuration.node)
        checkJoin(configuration)
        checkPorts(configuration)
        checkChosenAddresses(configuration)
        checkElection(configuration.raft, lease: configuration.failover.likelyLease)
        checkLease(configuration)
        checkWatchdog(configuration)
        checkSites(configuration)
        checkHooks(configuration)
        checkSockets(configuration)
        checkVirtualAddress(configuration)
        checkPostgreSQL(configuration.postgresql)
        checkCopies(configuration.postgresql)
        checkBackup(configuration.backup)
        checkUnused(configuration)
    }

    private func checkSites(_ configuration: NodeConfiguration) {
        guard let place = configuration.sites.synchronous, place != .any else { return }
        if configuration.node.site == nil {
            collector.warning(about: "synchronous.site", "synchronous.site needs node.site", hint: "set it on every node")
        }
        if configuration.synchronous.mode == .off {
            collector.warning(
                about: "synchronous.site", "synchronous.site has no effect: synchronous.mode is off", hint: "set synchronous.mode: quorum")
        }
    }

    private func checkTags(_ node: NodeConfiguration.Node) {
        if node.tags.replicatefrom == node.name.rawValue {
            collector.error(about: "node.tags.replicatefrom", "node.tags.replicatefrom names this node", hint: "name another replica")
        }
        let tags = node.tags
        for (name, flag, other, priority) in [
            ("nofailover", tags.nofailover, "failover_priority", tags.failoverPriority),
            ("nosync", tags.nosync, "sync_priority", tags.syncPriority),
        ] where flag != nil && priority != nil && flag != (priority == 0) {
            collector.warning(
                about: "node.tags.\(other)", "node.tags.\(other) and node.tags.\(name) contradict each other: \(name) takes precedence",
                hint: "give one of them")
        }
    }

    private func checkJoin(_ configuration: NodeConfiguration) {
        guard configuration.raft.join else { return }
        if configuration.raft.bootstrap {
            collector.error(
                about: "raft.join", "raft.join and raft.bootstrap cannot be combined", hint: "set only one of them")
        }
        if configuration.cluster.peers.isEmpty {
            collector.error(about: "raft.join", "raft.join needs \"cluster.peers\"", hint: "name a member, such as peers: [10.0.1.1]")
        }
    }

    private func checkPostgreSQL(_ postgresql: NodeConfiguration.PostgreSQL?) {
        if postgresql == nil, collector.isWritten("postgresql") {
            collector.warning(about: "postgresql", "section \"postgresql\" is empty: this node is a witness")
        }
        if collector.isWritten("postgresql.data_dir"), !collector.isWritten("postgresql.bin_dir") {
            collector.error(
                about: "postgresql.data_dir", "postgresql.data_dir needs \"postgresql.bin_dir\"",
                hint: "give the directory of PostgreSQL's programs, such as /usr/lib/postgresql/16/bin")
        }
    }

    private func checkBackup(_ backup: NodeConfiguration.Backup) {
        if let url = backup.pingURL?.revealed, !url.hasPrefix("https://"), !url.hasPrefix("http://") {
            collector.error(about: "backup.ping_url", "backup.ping_url is not an http or https address")
        }
        let kept = backup.retention
        if [kept.last, kept.hourly, kept.daily, kept.weekly, kept.monthly].allSatisfy({ $0 == 0 }), kept.within == .zero {
            collector.error(
                about: "backup.retention", "backup.retention keeps nothing", hint: "set one of the keep_ keys above 0")
        }
    }

    /// What this version does not act on: a warning where somebody counts on it, an error where he counts on being protected.
    private func checkUnused(_ configuration: NodeConfiguration) {
        let pool = configuration.proxy.pool
        if pool.minIdleConnections > pool.maxPoolSize {
            collector.error(
                about: "proxy.pool.min_idle_conns",
                "proxy.pool.min_idle_conns (\(pool.minIdleConnections)) is above max_pool_size (\(pool.maxPoolSize))")
        }
        if pool.isEnabled {
            collector.warning(
                about: "proxy.pool.enabled", "connection pooling is not implemented",
                hint: "set proxy.pool.enabled: false; for pooling, put PgBouncer in front of the proxy")
        }
        if configuration.unused["raft.log_level"] ?? "warn" != "warn" {
            collector.warning(
                about: "raft.log_level", "raft.log_level has no effect: all lines of the log follow log.level",
                hint: "use log.level")
        }
        if configuration.unused["tracing.enabled"] == "true" {
            collector.warning(about: "tracing.enabled", "this version exports no traces", hint: "set tracing.enabled: false")
        }
    }

    private func checkVersion(_ version: Int) {
        let supported = NodeConfiguration.supportedVersion
        guard version != supported else { return }
        collector.error(
            about: "version", "version \(version) of the configuration is not supported; this program reads version \(supported)",
            hint: version > supported ? "the file is for a newer pgbastion" : "write version: \(supported)")
    }

    /// What is left over of the virtual address is removed at the start: a node's own address must not be taken for it.
    private func checkVirtualAddress(_ configuration: NodeConfiguration) {
        guard let vip = configuration.vip, IPHost(configuration.node.address.text) == vip.address else { return }
        collector.error(
            about: "vip.address", "vip.address is this node's own address", hint: "choose an address that no machine has")
    }

    // MARK: ports

    /// A port this machine listens on; no address means all of them.
    private struct Listener {
        let key: String
        let port: TCPPort
        var addresses: [IPHost] = []

        func overlaps(_ other: Listener) -> Bool {
            guard port == other.port else { return false }
            let isAnywhere = listensEverywhere || other.listensEverywhere
            return isAnywhere || addresses.contains { other.addresses.contains($0) }
        }
        private var listensEverywhere: Bool { addresses.isEmpty || addresses.contains(where: \.isWildcard) }
    }

    private func checkPorts(_ configuration: NodeConfiguration) {
        var listeners = [
            Listener(key: "raft.bind_port", port: configuration.raft.bindPort, addresses: configuration.raft.bindAddresses),
            Listener(key: "proxy.primary_port", port: configuration.proxy.primaryPort, addresses: configuration.proxy.bindAddresses),
            Listener(key: "proxy.replica_port", port: configuration.proxy.replicaPort, addresses: configuration.proxy.bindAddresses),
            Listener(key: "api.port", port: configuration.api.port, addresses: configuration.api.bindAddresses),
            Listener(
                key: "metrics.port", port: configuration.metrics.port, addresses: configuration.metrics.bindAddresses),
        ]
        if let postgresql = configuration.postgresql, readsDSN {
            let isFromDSN = postgresql.portOrigin == .connectDSN
            let key = isFromDSN ? "postgresql.connect_dsn" : "postgresql.port"
            // A name or "*" may stand for any address.
            let addresses: [IPHost] = postgresql.listenAddresses.compactMap { IPHost(unzoned: $0) }
            let areKnown: Bool = addresses.count == postgresql.listenAddresses.count
            listeners.append(Listener(key: key, port: postgresql.port, addresses: areKnown ? addresses : []))
        }
        for (index, second) in listeners.enumerated() {
            for first in listeners[..<index] where first.overlaps(second) {
                // The place of the key that is written: a default has none.
                let key = collector.isWritten(second.key) ? second.key : first.key
                collector.error(
                    about: key, "port \(second.port) is used by both \(first.key) and \(second.key)",
                    hint: "give one of them another port")
            }
        }
    }

    /// Addresses that were chosen must be those at which somebody looks for the node.
    private func checkChosenAddresses(_ configuration: NodeConfiguration) {
        let raft = configuration.raft.bindAddresses
        if let own = IPHost(configuration.node.address.text), !raft.isEmpty, !raft.contains(where: { $0 == own || $0.isWildcard }) {
            collector.warning(
                about: "raft.bind_address", "members look for this node at \(own), which raft.bind_address does not name",
                hint: "add it, unless something forwards it")
        }
        let listened: [String] = configuration.postgresql?.listenAddresses ?? []
        let server: [IPHost?] = listened.map { IPHost(unzoned: $0 == "localhost" ? "::1" : $0) }
        if let own = IPHost(configuration.node.address.text), !own.isLoopback, !server.isEmpty,
            !server.contains(where: { $0 == nil || $0 == own || $0?.isWildcard == true })
        {
            collector.warning(
                about: "postgresql.listen_addresses",
                "replicas and proxies look for PostgreSQL at \(own), which postgresql.listen_addresses does not name",
                hint: "add it, unless something forwards it")
        }
        let proxy = configuration.proxy.bindAddresses
        if let vip = configuration.vip?.address, !proxy.isEmpty, !proxy.contains(where: \.isWildcard) {
            collector.error(
                about: "proxy.bind_address", "proxy.bind_address does not cover vip.address \(vip), which moves between nodes",
                hint: "use 0.0.0.0 or ::, or remove the key")
        }
    }

    // MARK: times

    private func checkElection(_ raft: NodeConfiguration.Raft, lease: Duration) {
        // 1.0.0 had 600 ms for every lease: a heartbeat that it took stays valid.
        let timeout = raft.electionTimeout ?? max(.milliseconds(600), LeaseTimes.electionTimeout(lease))
        guard raft.heartbeatInterval * 4 > timeout else { return }
        let isHeartbeatWritten = collector.isWritten("raft.heartbeat_interval")
        collector.error(
            about: isHeartbeatWritten ? "raft.heartbeat_interval" : "raft.election_timeout",
            "raft.heartbeat_interval (\(TypedQuantity.text(raft.heartbeatInterval))) is more than a quarter of "
                + "raft.election_timeout (\(TypedQuantity.text(timeout)))")
    }

    /// What the rules of the lease and of elections ask of several keys together (LE4, RA3).
    private func checkLease(_ configuration: NodeConfiguration) {
        let failover = configuration.failover
        let duration = failover.likelyLease
        let lease = TypedQuantity.text(duration)
        if failover.pauseLease < duration {
            collector.error(
                about: "failover.pause_lease",
                "failover.pause_lease (\(TypedQuantity.text(failover.pauseLease))) is shorter than "
                    + "failover.primary_lease (\(lease))",
                hint: "a pause makes the lease longer, never shorter")
        }
        if failover.restartHold < duration {
            collector.error(
                about: "failover.restart_hold",
                "failover.restart_hold (\(TypedQuantity.text(failover.restartHold))) is shorter than "
                    + "failover.primary_lease (\(lease))",
                hint: "a restart hold must outlast the lease it replaces")
        }
        if let election = configuration.raft.electionTimeout.map({ $0 * 2 }), election >= duration - LeaseTimes.stopBudget(duration) {
            collector.warning(
                about: "failover.primary_lease",
                "an election of up to \(TypedQuantity.text(election)) outlasts the lease of \(lease): PostgreSQL would "
                    + "be stopped whenever the Raft leader is lost",
                hint: "use a longer failover.primary_lease or a shorter raft.election_timeout")
        }
    }

    private func checkHooks(_ configuration: NodeConfiguration) {
        for (key, arguments) in configuration.hooks.programs where arguments[0].hasPrefix("/") == false || arguments[0].contains(" ") {
            collector.error(
                about: "hooks.\(key)", "hooks.\(key) must begin with the absolute path of a program",
                hint: "no shell reads it: write [/path/to/program, --option, value]")
        }
        guard configuration.hooks.isBeforePromotionRequired, configuration.hooks.beforePromotion.isEmpty else { return }
        collector.error(
            about: "hooks.before_promotion_required", "hooks.before_promotion_required needs \"hooks.before_promotion\"",
            hint: "name the program, or remove the key")
    }

    /// D8: a device that is fed under a lease must be quicker than that. The cluster may have another lease than the file: then the guard
    /// and `doctor` say so.
    private func checkWatchdog(_ configuration: NodeConfiguration) {
        let (watchdog, lease) = (configuration.watchdog, configuration.failover.likelyLease)
        let limit = TypedQuantity.text(watchdog.timeLimit)
        if watchdog.timeLimit.inNanoseconds % 1_000_000_000 != 0 {
            collector.error(about: "watchdog.time_limit", "watchdog.time_limit (\(limit)) must be a whole number of seconds")
        } else if watchdog.mode != .off, !WatchdogStatus.fits(watchdog.timeLimit, lease: lease) {
            let key = collector.isWritten("watchdog.time_limit") ? "watchdog.time_limit" : "failover.primary_lease"
            let text = "watchdog.time_limit (\(limit)) is more than three quarters of the lease of \(TypedQuantity.text(lease))"
            let hint = "use a shorter limit, or a longer failover.primary_lease"
            if watchdog.mode == .required {
                collector.error(about: key, text, hint: hint)
            } else {
                collector.warning(about: key, text + ": the device is not used", hint: hint)
            }
        }
    }

    /// Limit: `sun_path` has 108 bytes with the final zero.
    private func checkSockets(_ configuration: NodeConfiguration) {
        let sockets = [("api.socket", configuration.api.socket), ("node.run_dir", configuration.node.guardSocket)]
        for (key, path) in sockets where path.utf8.count > 107 {
            let written = collector.isWritten(key) ? key : "node.run_dir"
            collector.error(about: written, "the socket path \"\(Diagnostic.excerpt(path))\" is longer than 107 bytes")
        }
    }
}
