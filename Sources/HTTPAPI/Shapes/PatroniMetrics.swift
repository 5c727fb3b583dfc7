import ClusterModel

/// `GET /metrics` on the API port: the gauges of Patroni that existing alerts and dashboards read.
enum PatroniMetrics {
    static func text(of cluster: PatroniView) -> String {
        // The names are new here, so no released value depends on the setting.
        let node: PatroniShape = PatroniShape(PatroniView(view: cluster.view, isCompatible: true))
        let (major, minor, patch) = PatroniView.apiVersion
        let flags: [(name: String, isSet: Bool)] = [
            ("postgres_running", cluster.isRunning), ("primary", node.role == .primary), ("standby_leader", node.role == .standbyLeader),
            ("replica", node.role == .replica), ("sync_standby", node.syncStandby == true), ("quorum_standby", node.quorumStandby == true),
            ("xlog_paused", node.xlog.paused == true), ("postgres_streaming", cluster.own?.streaming == true),
            ("postgres_in_archive_recovery", cluster.own?.isReplayingArchive == true), ("cluster_unlocked", node.clusterUnlocked),
            ("pending_restart", node.pendingRestart == true), ("is_paused", node.pause),
        ]
        let numbers: [(name: String, value: UInt64)] = [
            ("version", UInt64(major * 10_000 + minor * 100 + patch)), ("xlog_location", node.xlog.location ?? 0),
            ("xlog_received_location", node.xlog.receivedLocation ?? 0), ("xlog_replayed_location", node.xlog.replayedLocation ?? 0),
            ("postgres_server_version", UInt64(node.serverVersion ?? 0)), ("postgres_timeline", UInt64(node.timeline?.rawValue ?? 0)),
        ]
        // Names of clusters and nodes have no character that a label would have to escape.
        let labels: String = "{scope=\"\(node.patroni.scope)\",name=\"\(node.patroni.name)\"}"
        let samples: [(name: String, value: UInt64)] = numbers + flags.map { (name: $0.name, value: $0.isSet ? 1 : 0) }
        return samples.map { "# TYPE patroni_\($0.name) gauge\npatroni_\($0.name)\(labels) \($0.value)\n" }.joined()
    }
}
