import ClusterModel
import FailoverCore
import FoundationEssentials
import Host
import LocalNode
import Operations

/// What `raft recover` prints, and its JSON.
enum RecoverText {
    package static func text(_ plan: RecoverPlan) -> String {
        guard !plan.quorumExists else {
            return "quorum exists, nothing to do: \(running(plan))"
        }
        if !plan.doubts.isEmpty {
            let doubts = plan.doubts.map { "  \($0)" }.joined(separator: "\n")
            return "could not determine whether quorum is lost:\n\(doubts)\ncheck that machine, then retry"
        }
        var table = TextTable("NODE", "CLUSTER", "LAST TERM/INDEX", "COMMIT", "PG STATE", "TL", "LSN")
        for node in plan.survivors {
            table.add(
                node.name, String(node.clusterID.prefix(8)), "\(node.lastTerm)/\(node.lastIndex)", "\(node.commitIndex)", node.state ?? "-",
                node.timeline.map { "\($0)" } ?? "-", node.lsn ?? "-")
        }
        let missing = plan.voters.count - 1 - plan.answering.count
        var lines = [
            "quorum is lost: \(missing) of \(plan.voters.count) voters do not answer (\(plan.silent.joined(separator: ", ")))", table.text,
            "state to keep: \(plan.applyOn.name)    newest data seen: \(plan.newestData?.name ?? "none")",
        ]
        if !plan.notSeen.isEmpty {
            lines.append(
                "not seen: \(plan.notSeen.joined(separator: ", ")); run this on each survivor with -o json and add it with --with FILE")
        }
        if plan.uncommitted > 0 { lines.append("\(plan.uncommitted) entries after the known commit index are kept too") }
        return (lines + commands(plan).prefix(1).map { "next, on \(plan.applyOn.name):  \($0)" }).joined(separator: "\n")
    }

    private static func running(_ plan: RecoverPlan) -> String {
        if plan.voters.count < 2 { return "this node is the only voter" }
        return plan.answering.count >= plan.majority || plan.hasLeader
            ? "\(plan.answering.joined(separator: ", ")) run" : "start pgbastion here, \(plan.answering.joined(separator: ", ")) run"
    }

    static func summary(_ plan: RecoverApply.Plan, _ site: RecoverySite) -> String {
        let own = plan.facts.own
        return [
            "cluster    \(site.clusterName) \(own.clusterID.prefix(8)) epoch \(own.epoch) -> new id, epoch \(own.epoch + 1), paused",
            "members    \(own.voters.joined(separator: ", ")) -> \(own.name)",
            "state      of this node up to index \(own.lastIndex)"
                + (plan.facts.uncommitted > 0 ? ", \(plan.facts.uncommitted) entries of it after the known commit index" : ""),
            "moves      \(site.directory) -> \(plan.movesTo)",
        ].joined(separator: "\n")
    }

    private static func commands(_ plan: RecoverPlan) -> [String] {
        guard plan.isQuorumLost else { return [] }
        let files = plan.applyOn.name == plan.own.name ? plan.files.map { " --with " + ShellWord.quotedIfNeeded($0) }.joined() : ""
        return [
            "pgbastion raft recover --apply\(files)", "systemctl start pgbastion",
            "pgbastion resume --accept-primary \(plan.applyOn.name) --prefer-newest",
        ]
    }

    package static func data(_ plan: RecoverPlan) -> JSONValue {
        func list(_ names: [String]) -> JSONValue { .array(names.map { .string($0) }) }
        let drop = !plan.isQuorumLost ? [] : plan.voters.filter { $0 != plan.applyOn.name }
        return .record([
            ("quorum_lost", .bool(plan.isQuorumLost)), ("nodes", .array(plan.survivors.map(node))), ("answering", list(plan.answering)),
            ("silent", list(plan.silent)), ("doubts", list(plan.doubts)),
            ("apply_on", plan.isQuorumLost ? .string(plan.applyOn.name) : .null),
            ("newest_data", plan.newestData.map { .string($0.name) } ?? .null), ("drop_voters", list(drop)),
            ("uncommitted", .number("\(plan.uncommitted)")), ("commands", list(commands(plan))),
        ])
    }

    private static func node(_ facts: SurvivorFacts) -> JSONValue {
        return .record([
            ("name", .string(facts.name)), ("cluster_id", .string(facts.clusterID)), ("epoch", .number("\(facts.epoch)")),
            ("last_term", .number("\(facts.lastTerm)")), ("last_index", .number("\(facts.lastIndex)")),
            ("commit_index", .number("\(facts.commitIndex)")), ("voters", .array(facts.voters.map { .string($0) })),
            ("system_identifier", .optional(facts.systemIdentifier)), ("timeline", facts.timeline.map { .number("\($0)") } ?? .null),
            ("lsn", .optional(facts.lsn)), ("pg_state", .optional(facts.state)),
        ])
    }
}
