import ClusterModel

/// What version 1.3.0 does differently in a cluster of an earlier version, unless a setting says otherwise.
package struct ChangedDefaults: Sendable {
    private static let version: String = "1.3.0"

    private let facts: ClusterFacts

    /// - Parameter state: The cluster's `state export`.
    package init(state: JSONValue) { facts = DocumentFacts(document: state).facts }

    /// Whether the report is about an upgrade across that version.
    package static func concern(report: UpgradeReport) -> Bool {
        guard let first = SemanticVersion(version), let from = SemanticVersion(report.from), let to = SemanticVersion(report.to ?? version)
        else { return false }
        return from < first && first <= to
    }

    /// None of them keeps the cluster from being ready.
    package var results: [DiagnosisResult] {
        let check: DiagnosisCheck = DiagnosisCheck(
            "upgrade", "defaults", .info, needs: .cluster, asks: "no default changes", hint: nil
        ) { _ in .ok("") }
        return changes.map { DiagnosisResult(check, node: nil, .fail($0)) }
    }

    var changes: [String] {
        [turnsSynchronous, blocksCommits, leavesSite, clonesOnlyReplica, asksUpstream, needsUpstreamTLS].compactMap { $0 } + Self.general
    }

    /// The state of an earlier version does not tell whether these apply.
    private static let general: [String] = [
        "a primary with data in unlogged tables will not be switched over, unless cluster.unlogged_tables is disposable",
        "a switchover will move sessions, unless proxy.move_sessions is false",
        "the replica port will skip replicas that are delayed, paused, or more than proxy.replica_max_age (10s) behind",
        "a replica with other time zone data or custom settings will get no reads and no automatic failover",
        "sessions with client_min_messages above warning will commit more slowly through the proxy",
        "logical consumers will wait for the synchronous replicas, and a lost permanent logical slot will not be created again",
        "replicas will retain WAL that is not archived yet, up to max_slot_wal_keep_size",
        "a removed node will come back only through `peer add`, and `secrets rotate` will replace the API token too",
        "once replication uses TLS, a server without it will not be promoted",
        "API reads will need a token, except probes, metrics and a few on loopback; beyond loopback a token will need https://",
        "a hand edit of pg_hba.conf on the primary will be replicated, and trust will need TLS on the server to work through a proxy",
        "without a pgBackRest backup, doctor and backup drill will fail and backup -q will warn, unless cluster.data_backups is external",
        "plain `pgbastion backup` will take a pgBackRest backup when one is due, unless it is given --no-data",
    ]

    private var clonesOnlyReplica: String? {
        facts.nodes.count { !$0.isWitness } == 2 ? "a node that has diverged will be cloned beside its data, and needs room for both" : nil
    }

    private var asksUpstream: String? { facts.upstream.map { _ in "standby promote will need --assume-dead if the upstream is lost" } }

    private var needsUpstreamTLS: String? {
        facts.upstream.map { _ in "the upstream will need TLS and SCRAM, unless postgresql.upstream_sslmode is set" }
    }

    private var replicas: [ClusterFacts.Node] { facts.nodes.filter { !$0.isWitness && $0.mayConfirm(under: facts.primary?.name) } }

    private var turnsSynchronous: String? {
        facts.synchronousMode == "off" && !replicas.isEmpty ? "commits will wait for a replica, unless synchronous.mode is off" : nil
    }

    private var blocksCommits: String? {
        guard replicas.count >= 2, facts.synchronousMode != "strict" else { return nil }
        return "commits will block while no replica streams, unless synchronous.mode is quorum or off"
    }

    private var leavesSite: String? {
        guard Set(facts.nodes.filter { !$0.isWitness }.compactMap(\.site)).count > 1, facts.sitePolicy.synchronous == .any else {
            return nil
        }
        return "commits will wait for another site, unless every node's file has synchronous.site: any"
    }
}
