import ClusterModel

/// What the ways to fill a data directory say together.
extension ConfigurationReader {
    func checkCopies(_ postgresql: NodeConfiguration.PostgreSQL?) {
        guard let postgresql else { return }
        if postgresql.clone.methods.first == .nothingElse {
            collector.error(about: "postgresql.clone.methods", "postgresql.clone.methods has no method", hint: "\"none\" ends a list")
        }
        for (key, methods) in [
            ("postgresql.clone.methods", postgresql.clone.methods),
            ("postgresql.bootstrap.method", [postgresql.bootstrap.method].compactMap(\.self)),
        ] {
            for method in methods where !method.secrets.isEmpty {
                collector.warning(
                    about: key,
                    "an argument of method \"\(method.name)\" looks like a secret: any local user can read it in the process list",
                    hint: "put it into a file that the program reads")
            }
        }
        checkFounding(postgresql.bootstrap)
    }

    private func checkFounding(_ bootstrap: NodeConfiguration.PostgreSQL.Bootstrap) {
        if let method = bootstrap.method, method.isBaseBackup || method == .nothingElse {
            collector.error(
                about: "postgresql.bootstrap.method",
                "postgresql.bootstrap.method cannot be \"\(method.name)\": there is no server to copy from",
                hint: "to follow a running cluster use standby_cluster")
        }
        let others = ["backup", "recovery_target", "recovery_target_timeline", "recovery_target_inclusive"]
        for name in others where bootstrap.method == nil && collector.isWritten("postgresql.bootstrap.\(name)") {
            collector.error(about: "postgresql.bootstrap.\(name)", "postgresql.bootstrap.\(name) needs \"postgresql.bootstrap.method\"")
        }
    }
}
