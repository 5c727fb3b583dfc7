import ClusterModel

/// Checks of backups, and of a node whose daemon does not run: those read `local`.
extension NamedCheck {
    private static let archive = ParameterDefinition(name: "archive", kind: .text, help: "id or file", defaultText: "latest")

    static let backups = [
        NamedCheck(
            "backup.fresh", "the newest good backup is younger than its limit (backup.max_age)",
            [ParameterDefinition(name: "max_age", kind: .duration, help: "maximum age", defaultText: "26h")]
        ) { asked in
            let limit = try asked.seconds("max_age")
            if asked.state.find("backup.count_good")?.integer == 0 {
                return asked.state.fail("backup.count_good", "there is no good backup", expected: "be >= 1")
            }
            let age = try asked.state.seconds("backup.age_seconds")
            return age <= limit
                ? asked.state.pass("backup.age_seconds", "the last backup is \(Int64(age))s old", actual: "\(age)")
                : asked.state.fail(
                    "backup.age_seconds",
                    "the last backup is \(DecimalText.age(age)) old, at most \(DecimalText.age(limit)) are allowed",
                    expected: "be <= \(limit)")
        },
        NamedCheck("backup.exists", "a valid backup with that name exists", [archive]) { asked in
            let archive = asked.text("archive")
            // A file is looked at by the operation that reads it: the document knows only the catalogue.
            if archive.contains("/") {
                return ConditionResult(.pass, "\(VisibleText.line(archive)) is a file; the operation verifies it")
            }
            let good = try asked.state.whole("backup.count_good")
            guard good > 0 else { return asked.state.fail("backup.count_good", "there is no valid backup", expected: "be >= 1") }
            return archive == "latest" && asked.state.find("backup.last_id") == nil
                ? asked.state.fail("backup.last_id", "there is no latest backup", expected: "be present")
                : asked.state.pass("backup.count_good", "\(good) valid backups are known")
        },
        NamedCheck("backup.writable", "the backup directory can be written") { asked in
            // A daemon does not tell it: then the backup finds out, before it changes anything.
            let closed = asked.nodes.filter { $0.isFalse("backup_writable") }.map(\.name).joined(separator: ", ")
            return closed.isEmpty
                ? ConditionResult(.pass, "the backup directory is writable")
                : asked.state.fail(
                    "nodes[*].backup_writable", "the backup directory of \(closed) cannot be written", actual: "false",
                    expected: "be true")
        },
    ]

    static let offline = [
        NamedCheck("config.valid", "the configuration file of this node is valid") {
            try $0.state.must("local.config_valid", be: true, or: "the configuration file has errors")
        },
        NamedCheck("ports.free", "the ports of the configuration are free") {
            try $0.state.must("local.ports_free", be: true, or: "another program uses a port of the configuration")
        },
        // The guard may go on: it keeps PostgreSQL running, and nothing that is done offline touches that.
        NamedCheck("service.stopped", "the daemon does not run here") {
            try $0.state.must("local.daemon_running", be: false, or: "the daemon runs on this machine")
        },
        NamedCheck("data_dir.empty", "this node has no Raft state") { asked in
            let state = try asked.state.text("local.data_dir")
            return asked.state.judge(
                "local.data_dir", ["missing", "empty"].contains(state), "the data directory is \(state)",
                or: "the data directory is \(state)", expected: "be missing or empty")
        },
        NamedCheck("no_cluster_answers", "no member that is configured answers with a cluster") { asked in
            try isSilent(asked) { $0.find("cluster_id") != nil || $0.isTrue("has_leader") }
        },
        NamedCheck("members.unreachable", "no other member answers") { try isSilent($0) { _ in true } },
        NamedCheck("quorum.lost", "no majority of the members is reachable, and there is no Raft leader") { try isQuorumLost($0) },
        NamedCheck("system_id.matches", "this PostgreSQL belongs to the backup's cluster", [archive]) { asked in
            let field = "local.postgres.system_identifier"
            let own = try asked.state.text(field)
            // The archive's own identifier is compared by the operation; here, what else is known of the cluster.
            let known = [asked.state.find("primary.system_identifier")] + asked.nodes.map { $0.find("system_identifier") }
            let others = Set(known.compactMap { $0?.string })
            if let other = others.min(), !others.contains(own) {
                return asked.state.fail(field, "this PostgreSQL is \(own), the cluster's is \(other)", expected: "be \(other)")
            }
            return asked.state.pass(field, "this PostgreSQL is \(own)")
        },
    ]

    private static func otherMembers(_ asked: CheckSubject) throws(CheckEnd) -> [StatePlace] {
        let own = asked.state.string("local.node")
        return try asked.state.places("local.members").filter { $0.string("name") != own }
    }

    private static func isSilent(_ asked: CheckSubject, _ counts: (StatePlace) -> Bool) throws -> ConditionResult {
        let answering = try otherMembers(asked).first { $0.isTrue("reachable") && counts($0) }
        return answering?.fail("reachable", "member \(answering?.name ?? "") answers", expected: "be false")
            ?? asked.state.pass("local.members", "no other member answers")
    }

    private static func isQuorumLost(_ asked: CheckSubject) throws -> ConditionResult {
        let others = try otherMembers(asked)
        let reachable = others.filter { $0.isTrue("reachable") }
        if let led = reachable.first(where: { $0.isTrue("has_leader") }) {
            return led.fail("has_leader", "member \(led.name) knows a Raft leader", expected: "be false")
        }
        // This node itself could be started again.
        let (all, present) = (others.count + 1, reachable.count + 1)
        let (needed, said) = (all / 2 + 1, "\(present) of \(all) members are left")
        return present < needed
            ? asked.state.pass("local.members", "\(said), \(needed) are needed", actual: "\(present)")
            : asked.state.fail("local.members", "\(said): they are a majority", actual: "\(present)", expected: "be < \(needed)")
    }
}
