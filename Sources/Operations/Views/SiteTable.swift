import ClusterModel

/// The part of `status` that says what the loss of each site would mean.
struct SiteTable {
    let losses: [SiteLoss]

    var lines: [String] {
        var table = TextTable("IF LOST", "QUORUM", "FAILOVER", "COMMITS", "WRITES")
        for loss in losses {
            table.add(
                loss.name, loss.keepsQuorum ? "kept" : "LOST", loss.failover == .notNeeded ? "not needed" : loss.failover.rawValue,
                loss.commitsAtRisk ? "AT RISK" : "safe", Self.writes(after: loss))
        }
        return ["", table.text] + losses.flatMap { loss in loss.advice.map { "if \(loss.name) is lost: \($0)" } }
    }

    private static func writes(after loss: SiteLoss) -> String {
        if loss.keepsWrites { return "continue" }
        return loss.failover == .conditional && !loss.blocksCommits ? "may stop" : "stop"
    }
}
