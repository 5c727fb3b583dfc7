import ClusterModel

/// AG28: the primary's shutdown for a major upgrade, as a RESTART directive at the end of phase `hold`.
///
/// Only the stopped server's files say for certain that it has no unlogged data. A rollback from phase `stop` ends the fencing token,
/// and the next promotion would empty that data. A rollback from `hold` leaves the directive open, so the server starts again in place.
enum UpgradeStop {
    /// Limit: as for `node restart`; it counts from the server's last progress.
    private static let lifetimeMilliseconds: Int64 = 120_000
    private static let detailKey: String = "detail"

    /// The open directive of the current fencing token.
    static func directive(in state: ClusterState) -> DirectiveRecord? {
        guard let upgrade = state.postgresUpgrade, let primary = state.primary else { return nil }
        return state.directives.first { $0.isOpen && $0.id == id(of: upgrade) && $0.token == primary.token }
    }

    /// The primary is stopped on purpose, so nothing is restarted or promoted.
    static func keepsPrimaryStopped(in state: ClusterState) -> Bool {
        state.postgresUpgrade.map { $0.suspendsFailover || ($0.phase == .hold && directive(in: state) != nil) } ?? false
    }

    /// - Parameter detail: Of phase `stop`.
    /// - Returns: nil while the primary's guard does not report.
    static func order(for upgrade: PostgresUpgrade, detail: String, context: PolicyContext) -> ClusterCommand? {
        guard let status = context.fresh(upgrade.primary)?.guardStatus else { return nil }
        var parameters: [String: String] = ["operation_id": upgrade.id, detailKey: detail]
        parameters["pid"] = status.postmasterPID.map { "\($0)" }
        return .publishDirective(
            DirectiveRecord(
                id: id(of: upgrade), type: .restart, targetNode: upgrade.primary, params: parameters, token: upgrade.token,
                status: .running, createdAt: context.wallTime, ttlMilliseconds: lifetimeMilliseconds, term: context.ledger.term))
    }

    static func detail(of directive: DirectiveRecord) -> String { directive.params[detailKey] ?? "" }

    private static func id(of upgrade: PostgresUpgrade) -> String { upgrade.id + "-stop" }
}
