import ClusterModel

/// SE8: tracks from when commits would wait if this standby were promoted.
///
/// After a reload, new sessions show `synchronous_standby_names` at once, but no commit waits until the checkpointer has read it too.
/// A standby cannot prove that with a test commit (SE9).
struct PlaceholderWatch: Sendable {
    /// AS5: every server process has read a reloaded setting after this time.
    private static let reloadTime: Duration = .seconds(1)

    /// nil: the setting is empty or was never seen.
    private var effectiveAt: ClockStamp?

    /// - Parameters:
    ///   - standbyNames: The value of `synchronous_standby_names`; nil: unknown at the moment.
    ///   - isRunning: A stopped server has the value from its start. A running one may have reloaded it just now, also under the
    ///     previous daemon.
    mutating func observe(standbyNames: String?, isRunning: Bool, now: ClockStamp) {
        guard let standbyNames else { return }
        if standbyNames.isEmpty {
            effectiveAt = nil
        } else if !isRunning {
            effectiveAt = now
        } else if effectiveAt == nil {
            effectiveAt = now.advanced(by: PlaceholderWatch.reloadTime)
        }
    }

    func isEffective(now: ClockStamp) -> Bool { effectiveAt.map { now.raw >= $0.raw } ?? false }
}
