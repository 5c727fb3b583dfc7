import ClusterModel
import NodeCore
import PostgresControl

extension SubscriptionKeeper.Event {
    var logged: NodeEvent {
        switch self {
        case .raised(let subscription, let database):
            NodeEvent(
                .info, "subscription.synchronous", "set synchronous_commit = on for a subscription, so that a failover skips no changes",
                ["subscription": subscription, "database": database])
        case .failed(let error): NodeEvent(.warning, "subscription.failed", error.message, ["detail": error.detail ?? ""])
        }
    }
}
