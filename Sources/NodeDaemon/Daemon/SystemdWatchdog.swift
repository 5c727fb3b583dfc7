import CLinux
import ClusterModel
import Dispatch
import Glibc

/// systemd starts a daemon again that hangs: it hears of this one as long as the core takes its steps.
///
/// Source: sd_watchdog_enabled(3), sd_notify(3).
/// Safety: the timer is made once, and only `stop` touches it again.
final class SystemdWatchdog: @unchecked Sendable {
    /// What the daemon asks systemd for where the unit has no WatchdogSec.
    private static let usual = Duration.seconds(30)

    /// Half of what systemd waits for.
    let interval: Duration
    private let timer: any DispatchSourceTimer
    private let notify: @Sendable (String) -> Void

    /// nil when systemd does not supervise this process.
    ///
    /// - Parameter silence: How long the core has not taken a step.
    package init?(
        environment: [String: String], silence: @escaping @Sendable () -> Duration,
        notify: @escaping @Sendable (String) -> Void = { _ = pgb_notify($0) }
    ) {
        guard environment["NOTIFY_SOCKET"] != nil, environment["WATCHDOG_PID"].map({ $0 == "\(getpid())" }) ?? true else { return nil }
        let asked = environment["WATCHDOG_USEC"].flatMap { Int64($0) }.flatMap { $0 > 0 ? Duration.microseconds($0) : nil }
        let interval = (asked ?? SystemdWatchdog.usual) / 2
        self.interval = interval
        self.notify = notify
        if asked == nil { notify("WATCHDOG_USEC=\(SystemdWatchdog.usual.inNanoseconds / 1000)") }
        timer = DispatchSource.makeTimerSource(queue: DispatchQueue(label: "pgbastion.watchdog", qos: .userInteractive))
        timer.schedule(deadline: .now(), repeating: .nanoseconds(Int(interval.inNanoseconds)))
        timer.setEventHandler { if silence() < interval { notify("WATCHDOG=1") } }
        timer.resume()
    }

    func stop() { timer.cancel() }
}
