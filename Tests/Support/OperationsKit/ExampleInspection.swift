import ClusterModel
import Operations

/// What the nodes of the example cluster answer about their logs, states and PostgreSQL.
package enum ExampleInspection {
    package static func answer(_ inspection: Inspection, _ view: ClusterView) -> InspectionReply {
        switch inspection {
        case .checkUpgrade: .problems([:])
        case .digest: .digest(StateMark(index: view.raft.appliedIndex, sha256: String(repeating: "7f3a91c0", count: 8)))
        case .release: .release(version: view.version, commit: "ab12cd3")
        case .entries: .entries([entry])
        case .snapshot: .snapshot(term: view.raft.term, index: view.raft.appliedIndex)
        case .checkpoint: .checkpoint(lsn: view.primary?.lsn, seconds: 0.8)
        case .dropSlot: .done
        case .verify: .verification(Verification(error: "the example has no data"))
        case .cancelVerification: .done
        case .repairArchive: .steps(["00000004.history", "00000003.history"])
        case .planClone: .steps(["copy about 2048 MiB with basebackup", "make the copy the data directory"])
        case .checkSettings, .checkUpstream: .problems([:])
        case .settings(let names):
            .settings(names.map { SettingFacts(name: $0, value: "64MB", fileValue: "64MB", pendingRestart: false) })
        case .outcome: .outcome(nil)
        case .journal: .journal(lines: [])
        case .access(let question): .access(answer(question))
        case .rotation: .rotation(RotationStatus())
        case .digestAt(let index): .digest(StateMark(index: index, sha256: String(repeating: "7f3a91c0", count: 8)))
        }
    }

    private static func answer(_ question: AccessQuestion) -> AccessAnswer {
        let rule = "host all all 10.0.9.0/24 scram-sha-256"
        let lines = RuleLines(hba: ["local all all peer", rule], ident: [])
        switch question {
        case .cluster:
            let text = AccessText(hba: lines.hba.map { $0 + "\n" }.joined(), ident: "")
            return .cluster(AccessRulesRecord(text: text, version: 3, updatedAt: 1_771_293_600_000, updatedBy: "admin"), isEnforced: true)
        case .compare: return .comparison(RuleComparison(present: lines, wanted: lines, isManaged: true))
        case .apply: return .applied
        case .test:
            return .test(LoginAnswer(method: "scram-sha-256", refusal: nil, rule: rule, place: "pg_hba.conf:14", serverOffersTLS: true))
        case .refusals:
            let refusal = RefusalCount(
                address: "10.0.7.1", user: "shop", database: "shop", reason: "no pg_hba.conf entry for host \"10.0.7.1\"", isEnforced: true,
                count: 2, lastAt: "2026-02-17T01:59:12.000Z")
            return .refusals([refusal])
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
