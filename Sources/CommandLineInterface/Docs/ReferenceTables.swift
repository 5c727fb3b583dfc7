import Operations

/// The tables of the reference that come from no command: the rules that `explain` names, and the checks of `doctor`.
extension MarkdownReference {
    static var rules: String {
        [
            note, "# Rules",
            "The ids in decisions, log lines, refusals and the source; `pgbastion explain --rule LE3` says the same. How they work "
                + "together: [protocol](../protocol.md).",
            table("Rule", "Meaning", rows(RuleTable.decisive)), "## Other rules",
            "Rules for configuration, API, monitoring, procedures and backups. Tests and some commands name these ids.",
            table("Rule", "Meaning", rows(RuleTable.further)),
        ].joined(separator: "\n\n") + "\n"
    }

    private static func rows(_ rules: [RuleTable.Rule]) -> [(String, String)] { rules.map { ($0.id, cell($0.text)) } }

    static var checks: String {
        let rows = DiagnosisCheck.all.map { check in
            let need = check.needs.rawValue + (check.isBeforeStart ? " °" : "")
            return "| `\(check.id)` | \(check.severity.rawValue) | \(need) | \(cell(check.asks)) |"
        }
        return [
            note, "# Checks of doctor",
            "\"machine\" needs this machine and its configuration file only; \"daemon\" a running daemon on the node; \"cluster\" is judged "
                + "once, on what the cluster knows. `--pre` asks those marked °. How to read and run them: [doctor](../doctor.md).",
            (["| Check | Severity | Needs | Holds when |", "|---|---|---|---|"] + rows).joined(separator: "\n"),
        ].joined(separator: "\n\n") + "\n"
    }
}
