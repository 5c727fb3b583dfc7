import ClusterModel
import FailoverCore

/// PR8: the log lines and the record of a suspension (LE13 to LE15).
enum SuspensionEvents {
    private static let decisionKind: String = "primary.resumed"

    /// - Parameter before: nil for the first report that this daemon gets from the guard.
    static func log(from before: GuardStatus?, to status: GuardStatus, effects: inout [NodeEffect]) {
        let token = ["token": status.token?.description ?? "none"]
        if status.isSuspended, before?.isSuspended != true {
            let message = "PostgreSQL is suspended because its lease was not renewed; its sessions wait"
            effects.log(.warning, "primary.suspended", message, token.merging(["rule": "LE13"]) { $1 })
            effects.append(.measured(.primarySuspended))
        }
        guard before?.isSuspended == true, !status.isSuspended else { return }
        if status.state == .primary, let resumption = status.lastResumption {
            let fields = token.merging(["rule": "LE14", "suspended_ms": "\(resumption.suspendedMilliseconds)"]) { $1 }
            effects.log(.warning, decisionKind, "PostgreSQL was resumed with its sessions under a new lease", fields)
        } else {
            let message = "the suspended PostgreSQL is killed: \(status.fenceReason ?? "its guard is fencing")"
            effects.log(.warning, "primary.killed", message, token.merging(["rule": "LE15"]) { $1 })
        }
    }

    /// On the Raft leader. A cluster without a quorum can record nothing, so a suspension is recorded when it is over.
    ///
    /// - Returns: nil if the primary's last one is recorded already, or is too old to be news.
    static func record(context: PolicyContext, wallTime: Int64) -> DecisionRecord? {
        guard let primary = context.state.primary, let status = context.fresh(primary.node)?.guardStatus, status.token == primary.token,
            let resumption = status.lastResumption, let deadline = status.deadline,
            deadline.since(resumption.at) < .milliseconds(context.state.leases.waitMilliseconds) + newsLimit
        else { return nil }
        let inputs = "\(status.incarnation.short)-\(resumption.at.raw)"
        guard !context.state.decisions.contains(where: { $0.inputs == inputs }) else { return nil }
        var record = DecisionRecord(
            at: wallTime, kind: decisionKind, rules: ["LE13", "LE14"],
            text: "the primary \"\(primary.node)\" was suspended for \(resumption.suspendedMilliseconds) ms because its lease was not "
                + "renewed, and was resumed with its sessions")
        (record.node, record.inputs) = (primary.node, inputs)
        return record
    }

    /// Limit: the history is bounded, so without this a record that has left it would be written again.
    private static let newsLimit: Duration = .seconds(30)
}
