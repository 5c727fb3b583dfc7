import ClusterModel

/// Whom version 1.3.0 would refuse in a cluster of 1.2.0: its proxies always apply the access rules, and every node gets the primary's.
package struct LockedOutClients: Sendable {
    /// Limit: of the clients and rules in one message. The detail has all.
    private static let namedLimit: Int = 5

    private let shown: HBAShowOperation.Output
    private let refusals: HBARefusalsOperation.Output
    private let diff: HBADiffOperation.Output

    /// Takes the old daemon's answers to `hba.show`, `hba.refusals` and `hba.diff`.
    package init(shown: HBAShowOperation.Output, refusals: HBARefusalsOperation.Output, diff: HBADiffOperation.Output) {
        (self.shown, self.refusals, self.diff) = (shown, refusals, diff)
    }

    package var results: [DiagnosisResult] { [clients, differences, trust].compactMap { $0 } }

    private var clients: DiagnosisResult? {
        guard !shown.enforced else { return nil }
        let rows: [HBARefusalsOperation.Output.Row] = refusals.refusals.filter { !$0.refused }
        let names: [String] = Set(rows.map { "\($0.user)@\($0.address) (database \($0.database))" }).sorted()
        guard !names.isEmpty else {
            let unheard: [String] = refusals.unreachable.map { "; \($0) does not answer" }
            return Self.result(
                "hba_clients", unheard.isEmpty ? .info : .warning,
                "the proxies will apply pg_hba.conf to each client's own address; none that was seen would be refused" + unheard.joined(),
                hint: "each daemon knows only the clients since its start; try others with `pgbastion hba test`")
        }
        return Self.result(
            "hba_clients", .error, "the proxies will refuse clients that they admit now: ", naming: names,
            hint: "add rules for those that you want to keep, then run hba enforce with the installed version")
    }

    /// Version 0: the cluster has never had rules.
    private var differences: DiagnosisResult? {
        guard shown.version == 0 || shown.rules != nil, !diff.differences.isEmpty else { return nil }
        let lines: [String] = diff.differences.flatMap { difference in
            difference.lines.filter { !$0.hasPrefix(" ") }.map { "\(difference.node): \($0)" }
        }
        return Self.result(
            "hba_match", .warning, "the primary's access rules can replace those of the other nodes, and these lines differ: ",
            naming: lines, hint: "see `pgbastion hba diff`; `pgbastion hba set --file FILE` gives all nodes the same rules")
    }

    private var trust: DiagnosisResult? {
        let rules: [String] = (shown.rules ?? "").split(separator: "\n").compactMap { line in
            let words: [Substring] = line.prefix { $0 != "#" }.split(whereSeparator: \.isWhitespace)
            guard words.count >= 5, words.last == "trust", !["127.", "::1/", "localhost"].contains(where: words[3].hasPrefix) else {
                return nil
            }
            return words.joined(separator: " ")
        }
        guard !rules.isEmpty else { return nil }
        return Self.result(
            "hba_trust", .info, "with ssl off or your own ssl_ca_file, `trust` will work through a proxy only if it covers the members: ",
            naming: rules, hint: "give these clients a password, or add a rule for the members' addresses")
    }

    private static func result(
        _ name: String, _ severity: DiagnosisCheck.Severity, _ message: String, naming all: [String] = [], hint: String
    ) -> DiagnosisResult {
        let names: [String] = all.map(VisibleText.line)
        let more: String = names.count > namedLimit ? ", and \(names.count - namedLimit) more" : ""
        let check: DiagnosisCheck = DiagnosisCheck(
            "upgrade", name, severity, needs: .cluster, asks: "no client is locked out", hint: hint
        ) { _ in .ok("") }
        let text: String = message + names.prefix(namedLimit).joined(separator: ", ") + more
        return DiagnosisResult(check, node: nil, .fail(text, detail: names.isEmpty ? nil : names.joined(separator: "\n")))
    }
}
