import ClusterModel

/// What a node is to the others: cluster, node, raft.
extension NodeConfiguration {
    package struct Cluster: Sendable, Hashable {
        package var name = "main"
        /// Asked for a running cluster before a bootstrap (K06), and by a node that is to join one.
        package var peers: [HostAndPort] = []
    }

    package struct Node: Sendable, Hashable {
        package var name: NodeName
        package var address: HostAddress
        package var site: String?
        package var stateDirectory = "/var/lib/pgbastion"
        package var runDirectory = "/run/pgbastion"
        /// What part it has in the cluster. `node tag` may say something else.
        package var tags = NodeTagValues()

        package var guardDirectory: String { stateDirectory + "/guard" }
        package var guardSocket: String { runDirectory + "/guard.sock" }
        package var generationFile: String { stateDirectory + "/generation" }
        package var postgresqlDirectory: String { stateDirectory + "/postgresql" }
    }

    package struct Raft: Sendable, Hashable {
        package var dataDirectory = "/var/lib/pgbastion/raft"
        package var bindPort: TCPPort = 8300
        /// Empty: where the node's address says that others look for it.
        package var bindAddresses: [IPHost] = []
        package var bootstrap = false
        /// An empty node asks `cluster.peers` to take it in.
        package var join = false
        package var snapshotRetain = 2
        package var transportTimeout = Duration.seconds(10)
        /// The lower end of the random range; the upper end is twice that. nil: as the lease wants it.
        package var electionTimeout: Duration?
        package var heartbeatInterval = Duration.milliseconds(100)
        package var secretFile: String?
        /// What the members prove to each other; nil: the token of the API.
        package var secret: Secret?
        package var previousSecretFile: String?
        /// Valid as well while the secret is being changed.
        package var previousSecret: Secret?
        var usesTLS = false
        var certificates = CertificateFiles()

        /// nil when a secret protects the connections between members, not certificates.
        package var tls: TransportSecurity? { certificates.complete }
    }

    /// Certificates of one listener; `authority` makes both sides verify.
    package struct TransportSecurity: Sendable, Hashable {
        package var certificateFile: String
        package var keyFile: String
        package var authorityFile: String?
    }

    /// The same as a file gives them, one by one.
    struct CertificateFiles: Sendable, Hashable {
        var certificate: String?
        var key: String?
        var authority: String?

        var complete: TransportSecurity? {
            guard let certificate, let key else { return nil }
            return TransportSecurity(certificateFile: certificate, keyFile: key, authorityFile: authority)
        }
    }
}

extension ConfigurationKey {
    static let clusterKeys: [ConfigurationKey] = [
        Self("cluster.name", \.cluster.name, .clusterName, "in backups, metrics and confirmations", .cluster),
        Self(
            "cluster.peers", \.cluster.peers, .peers(defaultPort: 8300),
            "members to contact before a bootstrap, for raft.join, and after address changes; the port is raft.bind_port unless given",
            standard: "empty",
            example: "[10.0.1.2, 10.0.1.3]"),
    ]

    static let nodeKeys: [ConfigurationKey] = [
        Self(
            "node.name", \.node.name, .nodeName, "name in the cluster; its slot name is in lower case, with _ for - and dots", .required,
            example: "node1"),
        Self(
            "node.address", \.node.address, .host,
            "at which peers and proxies reach this node; with a loopback address the Raft and proxy ports are on loopback only, "
                + "else on all addresses, IPv4 and IPv6", .required,
            example: "10.0.1.1"),
        Self(
            "node.state_dir", \.node.stateDirectory, .path,
            "holds guard/, generation and postgresql/; move it only with its contents and while the node is stopped"),
        Self("node.run_dir", \.node.runDirectory, .path, "holds the sockets of guard and API"),
        Self(
            "node.tags.nofailover", \.node.tags.nofailover, .optional(.flag), "never promote this node", .reload,
            standard: "false", example: "false"),
        Self(
            "node.tags.failover_priority", \.node.tags.failoverPriority, .optional(.integer(NodeTag.priorities)),
            "among equally advanced replicas, the highest is promoted; 0 means never", .reload, standard: "1", example: "1"),
        Self(
            "node.tags.nosync", \.node.tags.nosync, .optional(.flag), "never a synchronous standby", .reload, standard: "false",
            example: "false"),
        Self(
            "node.tags.sync_priority", \.node.tags.syncPriority, .optional(.integer(NodeTag.priorities)),
            "the highest are preferred as synchronous standbys; 0 means never", .reload, standard: "1", example: "1"),
        Self(
            "node.tags.noloadbalance", \.node.tags.noloadbalance, .optional(.flag), "exclude it from proxy.replica_port", .reload,
            standard: "false", example: "false"),
        Self(
            "node.tags.clonefrom", \.node.tags.clonefrom, .optional(.flag), "other nodes clone from it while it is a replica",
            .reload, standard: "false", example: "false"),
        Self(
            "node.tags.replicatefrom", \.node.tags.replicatefrom, .optional(.otherNode),
            "the replica that it streams from; the primary while that one cannot be followed", .reload, standard: "the primary",
            example: "node2"),
        Self(
            "node.tags.nostream", \.node.tags.nostream, .optional(.flag),
            "it replays the WAL archive by restore_command instead of streaming; implies nofailover and nosync", .reload,
            standard: "false", example: "false"),
        Self(
            "node.tags.custom", \.node.tags.custom, .customTags, "your own tags, for status and for ?tag_NAME= of the probes", .reload,
            example: "{dc: east}"),
    ]

    static let raftKeys: [ConfigurationKey] = [
        Self(
            "raft.data_dir", \.raft.dataDirectory, .path, "all durable Raft state; mode 0700; one daemon at a time",
            standard: "raft in node.state_dir", follows: "node.state_dir"),
        Self("raft.bind_port", \.raft.bindPort, .port, "Raft port"),
        Self(
            "raft.bind_address", \.raft.bindAddresses, .addresses, "listen address of the Raft port", standard: "derived from node.address",
            example: "0.0.0.0"),
        Self(
            "raft.bootstrap", \.raft.bootstrap, .flag,
            "true on the first node only: creates the cluster at its first start; if the node loses its state later, it rejoins instead"),
        Self(
            "raft.join", \.raft.join, .flag,
            "true: a node without state joins through cluster.peers, with the API token or the cluster secret; harmless afterwards"),
        Self("raft.snapshot_retain", \.raft.snapshotRetain, .integer(1...100), "snapshots kept"),
        Self(
            "raft.transport_timeout", \.raft.transportTimeout, .duration(.milliseconds(100) ... .seconds(600)),
            "longest wait for a connection or handshake with a peer; the transport waits 3s at most"),
        Self(
            "raft.election_timeout", \.raft.electionTimeout, .optional(.duration(.milliseconds(100) ... .seconds(60))),
            "a member starts an election after one to two times this long without a Raft leader", .cluster,
            standard: "12/25 of the lease, at most 1200ms", example: "600ms"),
        Self(
            "raft.heartbeat_interval", \.raft.heartbeatInterval, .duration(.milliseconds(10) ... .seconds(15)),
            "at most a quarter of the election timeout", .cluster),
        Self(
            "raft.secret_file", \.raft.secretFile, .optional(.path),
            "its first line is the cluster secret; the same on all nodes. The API token then admits no node", .reload,
            standard: "a generated one",
            example: "/etc/pgbastion/raft-secret"),
        Self(
            "raft.previous_secret_file", \.raft.previousSecretFile, .optional(.path),
            "a second secret that is accepted during a rotation", .reload, example: "/etc/pgbastion/raft-secret.old"),
        Self(
            "raft.tls_enabled", \.raft.usesTLS, .flag,
            "certificates protect the connections between members, not the secret; needs the three files", .cluster),
        Self(
            "raft.tls_cert", \.raft.certificates.certificate, .optional(.path), "certificate of this node", .reload,
            example: "/etc/pgbastion/raft.crt"),
        Self("raft.tls_key", \.raft.certificates.key, .optional(.path), "its key", .reload, example: "/etc/pgbastion/raft.key"),
        Self(
            "raft.tls_ca", \.raft.certificates.authority, .optional(.path), "CA that both sides trust", .reload,
            example: "/etc/pgbastion/ca.crt"),
    ]
}

extension ValueKind where Value == NodeName {
    fileprivate static var nodeName: ValueKind {
        ValueKind("a node name: \(NodeName.form)", .pattern(NodeName.pattern)) { text, _ in NodeName(text) }
    }
}

extension ValueKind where Value == String {
    fileprivate static var otherNode: ValueKind {
        ValueKind("a node name", ValueKind<NodeName>.nodeName.form) { text, _ in NodeName.isValid(text) ? text : nil }
    }

    fileprivate static var clusterName: ValueKind {
        let expected = "a cluster name: 1 to 63 letters, digits, \".\", \"_\" and \"-\", a letter or digit first"
        return ValueKind(expected, .pattern("^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$")) { text, _ in
            func isWord(_ b: UInt8) -> Bool { (48...57).contains(b) || (65...90).contains(b) || (97...122).contains(b) }
            guard let first = text.utf8.first, isWord(first), text.utf8.count <= 63 else { return nil }
            return text.utf8.allSatisfy { isWord($0) || [UInt8(ascii: "."), UInt8(ascii: "_"), UInt8(ascii: "-")].contains($0) }
                ? text : nil
        }
    }
}

extension ValueKind where Value == HostAddress {
    static var host: ValueKind {
        ValueKind("an IP address or host name without a port") { text, _ in HostAddress(text).flatMap { $0.isMistyped ? nil : $0 } }
    }
}

extension ValueKind where Value == [HostAndPort] {
    static func peers(defaultPort port: TCPPort) -> ValueKind {
        .list(of: "an address, such as 10.0.1.2 or 10.0.1.2:8300") {
            HostAndPort($0, defaultPort: port).flatMap { $0.host.isMistyped ? nil : $0 }
        }
    }
}
