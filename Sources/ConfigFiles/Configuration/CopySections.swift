import ClusterModel

/// How data directories are made: postgresql.clone, postgresql.bootstrap.
extension NodeConfiguration.PostgreSQL {
    package struct Clone: Sendable, Hashable {
        /// As the file has them; `CopyMethod.order` says which are tried.
        package var methods = [CopyMethod.baseBackup]
    }

    package struct Bootstrap: Sendable, Hashable {
        /// nil: a new cluster's data are made by `initdb`.
        package var method: CopyMethod?
        package var backup: String?
        package var target = RecoveryTarget.latest
        package var timeline = "latest"
        package var isInclusive = true
    }

    /// nil: no backup is to be restored.
    package var restorePlan: RestorePlan? {
        bootstrap.method.map { method in
            var plan = RestorePlan(method: method)
            (plan.backup, plan.target, plan.timeline, plan.isInclusive) = (
                bootstrap.backup, bootstrap.target, bootstrap.timeline, bootstrap.isInclusive
            )
            return plan
        }
    }
}

extension ConfigurationKey {
    static let copyKeys: [ConfigurationKey] = [
        Self(
            "postgresql.clone.methods", \.postgresql, \.clone.methods, .methods,
            "methods for cloning a replica, tried in order; pg_basebackup is the last resort unless the list ends with none",
            [.reload, .cluster], example: "[pgbackrest, basebackup]"),
        Self(
            "postgresql.bootstrap.method", \.postgresql, \.bootstrap.method, .optional(.method),
            "restore a new cluster's data from a backup instead of running initdb", .reload, example: "pgbackrest"),
        Self(
            "postgresql.bootstrap.backup", \.postgresql, \.bootstrap.backup, .optional(.backupName),
            "the name of that backup in its repository", .reload, standard: "the one that the method chooses", example: "20260217-020000F"),
        Self(
            "postgresql.bootstrap.recovery_target", \.postgresql, \.bootstrap.target, .recoveryTarget,
            "PITR target", .reload),
        Self(
            "postgresql.bootstrap.recovery_target_timeline", \.postgresql, \.bootstrap.timeline, .timeline,
            "timeline to recover along, as in PostgreSQL", .reload),
        Self(
            "postgresql.bootstrap.recovery_target_inclusive", \.postgresql, \.bootstrap.isInclusive, .flag,
            "false: recovery stops just before the target", .reload),
    ]
}

extension ValueKind where Value == String {
    /// No option of the program that gets it.
    fileprivate static var backupName: ValueKind {
        ValueKind("a name that does not begin with \"-\"", .pattern("^[^-]")) { text, _ in text.isEmpty || text.hasPrefix("-") ? nil : text
        }
    }

    fileprivate static var timeline: ValueKind {
        ValueKind("latest, current or the number of a timeline", .pattern("^(latest|current|[1-9][0-9]{0,9})$")) { text, _ in
            text == "latest" || text == "current" || (UInt32(text) ?? 0 > 0 && text.first != "0" && text.first != "+") ? text : nil
        }
    }
}

extension ValueKind where Value == RecoveryTarget {
    fileprivate static var recoveryTarget: ValueKind {
        ValueKind(
            "latest, immediate, time=2026-02-17T02:00:00Z, lsn=0/3000060, xid=742 or name=RESTORE_POINT",
            .pattern("^(latest|immediate|(time|lsn|xid|name)=.+)$"), text: \.text
        ) { text, _ in RecoveryTarget(text) }
    }
}
