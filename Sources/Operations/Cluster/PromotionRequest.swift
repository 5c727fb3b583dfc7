import ClusterModel

/// The primary that a `switchover` or `failover` asks for.
///
/// After a failed promotion the operation continues as a failover, which succeeds with any node, even the old primary.
package struct PromotionRequest: Sendable {
    private let isSwitchover: Bool
    private let node: String?
    private let site: String?

    /// nil for any other operation.
    package init?(operation: String, node: String?, site: String? = nil) {
        isSwitchover = operation == SwitchoverOperation.definition.name
        guard isSwitchover || operation == FailoverOperation.definition.name else { return nil }
        self.node = node
        self.site = site
    }

    /// The error for an operation that has succeeded with another primary; nil if it is the requested one.
    package func failure(operationID: String, oldPrimary: String?, newPrimary: String, newSite: String? = nil) -> BastionError? {
        let isRequested = (node == nil || node == newPrimary) && (site == nil || site == newSite)
        if isRequested, !(isSwitchover && newPrimary == oldPrimary) { return nil }
        let subject = node.map { "\"\($0)\"" } ?? "the chosen replica"
        return BastionError(
            .incomplete, "\(subject) was not promoted; \"\(newPrimary)\" is the primary", detail: "The operation continued as a failover.",
            hint: "`pgbastion op show \(operationID)` gives the cause", operationID: operationID)
    }
}
