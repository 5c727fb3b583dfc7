import ClusterModel

// LE13 to LE15: a primary whose lease expires is suspended, and then resumed by a new lease or killed.
extension GuardCore {
    /// Limit: only a daemon can get a lease. One that was restarted is back by then; one that was stopped must leave no frozen server.
    static let daemonTimeout: Duration = .seconds(10)

    /// LE13: suspends the server, or fences where a later lease could not bring it back.
    mutating func suspendOrFence(reason: String, _ out: inout Output) {
        guard let timeout = suspensionTimeout else { return fence(token: status.token, reason: reason, &out) }
        if let obstacle = obstacleToSuspension(out.now) {
            return fence(token: status.token, reason: "\(reason), and \(obstacle)", &out)
        }
        suspension = SuspensionPlan(now: out.now, timeout: timeout, confirmationTimeout: killDelay)
        // The postmaster first, so that it forks nothing meanwhile.
        out.acts += [.signalPostmaster(.stop), .suspendProcesses]
    }

    mutating func suspensionPassFound(running: Int, _ out: inout Output) {
        guard suspension?.recordPass(running: running, now: out.now) == false else { return }
        fence(token: status.token, reason: "the lease expired, and the server could not be suspended (LE15)", &out)
    }

    /// The end of every step.
    mutating func attendSuspension(_ out: inout Output) {
        guard let plan = suspension else { return }
        if let obstacle = obstacleToSuspension(out.now) {
            fence(token: status.token, reason: "the lease expired, and \(obstacle) (LE15)", &out)
        } else if hasLeaseToResume(out.now), watchdogPermitsResume {
            suspension = nil
            status.lastResumption = GuardResumption(at: out.now, suspendedMilliseconds: out.now.since(plan.since).inMilliseconds)
            out.acts.append(.resumeProcesses)
        } else if out.now.raw >= plan.killAt.raw {
            let reason = "the lease expired, and was not renewed within failover.suspension_timeout (LE15)"
            fence(token: status.token, reason: reason, &out)
        } else if suspension?.beginPassIfDue(now: out.now) == true {
            out.acts.append(.suspendProcesses)
        }
    }

    /// LE14: with less than two stop budgets left, the server would be suspended again at once.
    func hasLeaseToResume(_ now: ClockStamp) -> Bool {
        lease.mode == .sole || deadline(at: now).map { $0.since(now) >= stopBudget * 2 } ?? false
    }

    private func obstacleToSuspension(_ now: ClockStamp) -> String? {
        if status.state != .primary || !hasPostmaster { return "the server has ended" }
        if suspensionTimeout == nil { return "the daemon does not use suspension" }
        if let daemonLeftAt, now.since(daemonLeftAt) >= Self.daemonTimeout { return "no daemon is running" }
        if claimedBy != nil { return "the node now belongs to another cluster" }
        return watchdog?.cannotStop == true ? "the watchdog cannot be stopped" : nil
    }
}
