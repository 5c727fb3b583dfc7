import BackupArchive
import Backups
import ClusterModel
import ConfigFiles
import FailoverCore
import Host
import LocalNode
import Operations
import RaftCore
import RaftIO

/// What `restore` and `node reset` print, and their JSON.
enum RestoreText {
    private static let survivorNote: String =
        "commits that were not archived are lost; if another node still has its data directory, restore on that node instead"

    package static func plan(_ plan: RestoreBootstrap.Plan, _ site: RecoverySite) -> String {
        let manifest = plan.source.manifest
        let state = plan.source.state
        let age = RecoveryText.age(.seconds(wallClockMilliseconds() / 1000 - manifest.createdAt.seconds))
        let members = state.memberNodes.map(\.name.rawValue).joined(separator: ", ")
        let open = state.directives.count(where: \.isOpen)
        var lines = [
            row(
                "archive",
                "\(manifest.id) (\(age) old, \(manifest.source.mode.rawValue), "
                    + "\(plan.source.archive.isSealed ? "verified" : "verified, checksum file missing"))"
            ),
            row(
                "cluster",
                "\(manifest.cluster.name) \(manifest.cluster.id.prefix(8)) epoch \(manifest.cluster.epoch) -> new id, epoch "
                    + "\(manifest.cluster.epoch + 1), paused"),
            row("members", "\(members) -> \(site.node) at \(site.configuration.node.address)"),
            row("directives", open == 0 ? "0 pending" : "\(open) pending are cancelled, never executed"),
            row("postgres", postgres(plan, site)),
        ]
        lines.append(row("moves", plan.movesTo.map { "\(site.directory) -> \($0)" } ?? "nothing: \(site.directory) does not exist"))
        if plan.data?.plan.target == .latest { lines.append(row("note", survivorNote)) }
        lines += plan.createdFiles.map { row("creates", $0) }
        lines += plan.missingSecrets.map { row("secret", "supply again: \($0)") }
        lines += plan.configurationNotes.map { row("config", $0) }
        lines += plan.warnings.map { row("warning", $0) }
        lines.append(row("next", plan.next.joined(separator: "; ")))
        return lines.joined(separator: "\n")
    }

    private static func row(_ name: String, _ text: String) -> String {
        name + String(repeating: " ", count: max(1, 11 - name.count)) + text
    }

    private static func postgres(_ plan: RestoreBootstrap.Plan, _ site: RecoverySite) -> String {
        if let data = plan.data {
            return "restore with \(data.plan.method.name) into \(data.dataDirectory), replay WAL up to \(data.plan.target.text)"
        }
        let found = site.configuration.postgresql?.dataDirectory.flatMap { ControlFileHeader(dataDirectory: $0)?.systemIdentifier }
        let identity =
            found == nil
            ? "no data directory here"
            : plan.source.manifest.postgres.systemIdentifier == nil
                ? "the backup has no system identifier" : "system identifier matches"
        guard let primary = plan.source.state.primary else { return "\(identity); no primary then" }
        return "\(identity); primary then: \(primary.node), timeline \(primary.timeline) (to be verified)"
    }

    package static func data(_ plan: RestoreBootstrap.Plan, _ site: RecoverySite) -> JSONValue {
        let manifest = plan.source.manifest
        return .record([
            ("archive", .string(manifest.id)), ("sha256", .string(plan.source.archive.sha256)), ("cluster", .string(manifest.cluster.name)),
            ("parent_id", .string(manifest.cluster.id)), ("epoch", .number("\(manifest.cluster.epoch + 1)")),
            ("members", .array(plan.source.state.memberNodes.map { .string($0.name.rawValue) })), ("moved_to", .optional(plan.movesTo)),
            ("configuration", .array(plan.configurationNotes.map { .string($0) })), ("warnings", .array(plan.warnings.map { .string($0) })),
            ("files", .array(plan.createdFiles.map { .string($0) })), ("missing_secrets", .array(plan.missingSecrets.map { .string($0) })),
            ("method", .optional(plan.data?.plan.method.name)), ("target", .optional(plan.data?.plan.target.text)),
        ])
    }

    /// What a restore did besides replacing the Raft directory, and what it leaves to the operator.
    static func notes(_ plan: RestoreBootstrap.Plan, _ outcome: RestoreBootstrap.Outcome, _ site: RecoverySite) -> [String] {
        var lines = plan.createdFiles.map { "created \($0)" }
        if let point = outcome.recovered {
            lines.append("data: \(point.summary)")
            if plan.data?.plan.target == .latest { lines.append(survivorNote) }
        } else if let directory = site.configuration.postgresql?.dataDirectory,
            ControlFileHeader(dataDirectory: directory)?.systemIdentifier == nil
        {
            lines.append("data: not restored; fill \(directory) before you accept this node as the primary")
        }
        return lines + plan.configurationNotes + plan.missingSecrets.map { "secret to supply again: \($0)" }
    }

    static func outcome(_ outcome: RestoreBootstrap.Outcome, _ what: String, _ site: RecoverySite, _ notes: [String]) -> String {
        var lines = [
            "cluster \(site.clusterName) is \(what): new id \(outcome.clusterID.short), epoch \(outcome.epoch), paused, on \(site.node) alone",
            outcome.movedTo.map { "the previous directory is kept as \($0)" } ?? "there was no previous directory",
        ]
        if !outcome.cancelledDirectives.isEmpty {
            lines.append("cancelled directives: \(outcome.cancelledDirectives.joined(separator: ", "))")
        }
        if !outcome.droppedMembers.isEmpty {
            lines.append("removed from membership: \(outcome.droppedMembers.map(\.rawValue).joined(separator: ", "))")
        }
        return (lines + notes + outcome.next.map { "next: \($0)" }).joined(separator: "\n")
    }

    package static func data(_ outcome: RestoreBootstrap.Outcome, _ site: RecoverySite, plan: JSONValue?) -> JSONValue {
        .record([
            ("archive", plan?["archive"] ?? .null), ("node", .string(site.node.rawValue)), ("paused", .bool(true)), ("plan", plan ?? .null),
            ("cluster_id", .string(outcome.clusterID.description)), ("parent_id", .optional(outcome.parentID?.description)),
            ("epoch", .number("\(outcome.epoch)")), ("voters", .array([.string(site.node.rawValue)])),
            ("moved_to", .optional(outcome.movedTo)), ("cancelled_directives", .array(outcome.cancelledDirectives.map { .string($0) })),
            ("dropped_members", .array(outcome.droppedMembers.map { .string($0.rawValue) })),
            ("recovered_lsn", .optional(outcome.recovered?.lsn.description)),
            ("last_commit_at", .optional(outcome.recovered?.lastCommitAt)),
            ("next", .array(outcome.next.map { .string($0) })),
        ])
    }

    package static func undo(_ plan: RestoreUndo.Plan, _ site: RecoverySite, isDone: Bool, quarantine: String? = nil) -> OperationResult {
        let verb = isDone ? "was" : "would be"
        var lines = plan.previous.map { ["\($0) \(verb) put back as \(site.directory)"] } ?? []
        lines.append(
            plan.marker == nil
                ? "the interrupted restore of \(site.directory) \(verb) undone"
                : "what was restored \(isDone ? "is" : "would be") kept as \(plan.undone)")
        if let data = plan.receipt?.dataDirectory { lines.append("the data in \(data) \(verb) moved to \(quarantine ?? "quarantine")") }
        lines += (plan.receipt?.files ?? []).map { "\($0) \(verb) renamed to \($0)\(plan.suffix)" }
        return OperationResult(
            text: lines.joined(separator: "\n"),
            data: .record([("moved_to", plan.marker == nil ? .null : .string(plan.undone)), ("restored_from", .optional(plan.previous))]))
    }

    package static func reset(_ plan: NodeReset.Plan, _ site: RecoverySite, isDone: Bool) -> OperationResult {
        var lines: [String] = []
        if let aside = plan.movesTo {
            lines.append("\(site.directory) \(isDone ? "is now" : "would become") \(aside), and an empty directory takes its place")
            lines.append("PostgreSQL's data is not touched")
        } else if !plan.bootstraps {
            lines.append("\(site.directory) is empty: nothing to do")
        }
        if plan.bootstraps {
            lines.append("next: systemctl start pgbastion  # creates a new cluster from this node's data")
        } else if plan.movesTo != nil {
            lines.append("next: systemctl start pgbastion; pgbastion status")
        }
        lines += plan.purges.map { "\(isDone ? "removed" : "would remove") \($0)" }
        return OperationResult(
            text: lines.joined(separator: "\n"),
            data: .record([
                ("node", .string(site.node.rawValue)), ("moved_to", .optional(plan.movesTo)),
                ("purged", .array(plan.purges.map { .string($0) })),
            ]))
    }

}
