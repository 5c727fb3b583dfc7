import ClusterModel
import FailoverCore

/// The daemon's log lines for one report of its guard.
enum GuardEvents {
    /// - Parameter before: nil for the first report that this daemon gets from the guard.
    static func log(report: GuardReport, after before: GuardStatus?, effects: inout [NodeEffect]) {
        SuspensionEvents.log(from: before, to: report.status, effects: &effects)
        for name in before.map({ report.status.sendersEnded(since: $0) }) ?? [] {
            effects.log(.warning, "postgres.sender_ended", "\(name) held up the shutdown and was disconnected", ["rule": "SW1"])
        }
        if case .refused(let rule, let reason, _) = report {
            effects.log(.warning, "guard.refused", "the guard refused a request: \(reason)", ["rule": rule])
        }
    }
}
