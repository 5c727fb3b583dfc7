import ClusterModel
import FailoverCore

/// The verdict of `hooks.before_promotion` on this node's latest appointment.
struct PromotionGate: Sendable {
    private var token: FencingToken?
    private var verdict: PromotionPermission = .awaited

    func permission(for token: FencingToken) -> PromotionPermission { token == self.token ? verdict : .awaited }

    /// - Returns: Whether the appointment is new; the hook runs once for each.
    mutating func begin(token: FencingToken) -> Bool {
        guard token != self.token else { return false }
        self.token = token
        verdict = .awaited
        return true
    }

    /// Only the first verdict on the latest appointment counts.
    ///
    /// - Parameter refusal: nil allows the promotion.
    mutating func resolve(token: FencingToken, refusal: String?) {
        guard token == self.token, verdict == .awaited else { return }
        verdict = refusal.map(PromotionPermission.refused) ?? .granted
    }
}
