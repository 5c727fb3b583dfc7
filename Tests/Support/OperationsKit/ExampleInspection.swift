import ClusterModel
import Operations

/// What the nodes of the example cluster answer about their logs, states and PostgreSQL.
enum ExampleInspection {
    static func answer(_ inspection: Inspection, _ view: ClusterView) -> InspectionReply {
        switch inspection {
        case .digest: .digest(StateMark(index: view.raft.appliedIndex, sha256: String(repeating: "7f3a91c0", count: 8)))
        case .release: .release(version: view.version, commit: "ab12cd3")
        case .entries: .entries([entry])
        case .snapshot: .snapshot(term: view.raft.term, index: view.raft.appliedIndex)
        case .checkpoint: .checkpoint(lsn: view.primary?.lsn, seconds: 0.8)
        case .dropSlot: .done
        case .planClone: .steps(["copy about 2048 MiB with basebackup", "make the copy the data directory"])
        case .checkSettings: .problems([:])
        case .settings(let names):
            .settings(names.map { SettingFacts(name: $0, value: "64MB", fileValue: "64MB", pendingRestart: false) })
        case .outcome: .outcome(nil)
        case .journal: .journal(lines: [])
        case .digestAt(let index): .digest(StateMark(index: index, sha256: String(repeating: "7f3a91c0", count: 8)))
        }
    }

    private static var entry: LogEntryView {
        var entry = LogEntryView(index: 48213, term: 7, kind: "command", bytes: 312)
        entry.command = "finishOperation"
        entry.actor = DecisionRecord.policy
        entry.rules = ["SE10"]
        entry.at = "2026-02-17T01:59:12.000Z"
        return entry
    }
}
