import ClusterModel

/// Whether the cluster that a standby cluster follows may still take writes, which a promotion here would make a second writer.
package enum UpstreamActivity {
    /// Neither a standby nor a stopped server proves anything alone: the primary may be another node of that cluster.
    ///
    /// - Parameter endsWithShutdown: The last record that has arrived here is the primary's shutdown checkpoint.
    /// - Returns: The check that refuses the promotion, and why; nil if the upstream has handed over.
    package static func objection(answer: UpstreamAnswer, endsWithShutdown: Bool) -> (check: PromotionCheck, reason: String)? {
        switch answer {
        case .writable: (.notWritable, "it accepts writes")
        case .unknown(let reason): (.shutDown, "it does not answer (\(reason))")
        case .standby: endsWithShutdown ? nil : (.shutDown, "it is a standby, and its primary has not shut down")
        case .notServing: endsWithShutdown ? nil : (.shutDown, "it refuses connections, but no clean shutdown of its primary has arrived")
        }
    }
}
