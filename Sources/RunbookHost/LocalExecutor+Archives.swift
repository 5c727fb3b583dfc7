import ClusterModel
import Operations
import Runbooks

extension LocalExecutor {
    /// `backup` of the state document from the directory of archives, for a machine without a daemon; nil: it cannot be listed.
    ///
    /// When an archive was drilled is in the replicated catalogue only.
    func backupStanding(now: String) async -> JSONValue? {
        guard case .success(let list) = await run(OperationInvocation("backup.list", ["local": .bool(true)]), node: nil) else { return nil }
        let good = (list["backups"]?.elements ?? []).filter { $0["status"]?.string == "good" }
        let newest = good.max { ($0["created_at"]?.string ?? "") < ($1["created_at"]?.string ?? "") }
        let createdAt = newest?["created_at"]?.string
        let age = createdAt.flatMap { WallTime.seconds(from: $0, to: now) }
        return .record([
            ("last_id", .optional(newest?["id"]?.string)), ("last_success_at", .optional(createdAt)),
            ("age_seconds", age.map { .decimal(max(0, $0)) } ?? .null), ("count_good", .integer(good.count)), ("last_drill_at", .null),
            ("drill_age_seconds", .null),
        ])
    }
}
