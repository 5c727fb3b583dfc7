import ClusterModel

/// `upgrade-check`: whether the cluster is ready for another version, and in which order to install it.
package enum UpgradeCheckOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {
        package var to: String?
        package var binary: String?
        package var sha256: String?
        package var binaryReport: String?
        package var downgrade: Bool?

        package init(to: String? = nil, binaryReport: String? = nil, downgrade: Bool? = nil) {
            self.to = to
            self.binaryReport = binaryReport
            self.downgrade = downgrade
        }
    }

    package static let definition = OperationDefinition(
        name: "upgrade-check", summary: "check whether the cluster is ready for an upgrade",
        discussion: """
            Checks the cluster and, with --to or --binary, its compatibility with that version: configuration, state schema, feature \
            level, protocol and PostgreSQL. Lists the nodes in upgrade order. Exits 0 if ready, 2 if not, and 10 for a version that this \
            program does not know; use --binary for that.
            """,
        parameters: [
            ParameterDefinition(name: "to", kind: .text, help: "target version", example: "1.3.0"),
            ParameterDefinition(
                name: "binary", kind: .text,
                help: "program or .deb of that version on this machine; it is run with `version` and `config validate`",
                example: "/tmp/pgbastion-1.3.0"),
            ParameterDefinition(name: "sha256", kind: .text, help: "refuse to run --binary unless the file has this SHA-256"),
            ParameterDefinition(
                name: "binary_report", kind: .text, help: "what that binary said, as JSON; the command line fills it in from --binary"),
            ParameterDefinition(name: "downgrade", kind: .flag, help: "go back to an older version"),
        ],
        errorCodes: [.notFound, .invalidRequest],
        examples: [
            "pgbastion upgrade-check", "pgbastion upgrade-check --to 1.3.0",
            "pgbastion upgrade-check --downgrade --binary /usr/bin/pgbastion.backup",
        ])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> UpgradeReport {
        // The client checks it, and does not pass it on.
        guard input.sha256 == nil else { throw BastionError(.invalidRequest, "--sha256 needs --binary") }
        guard input.binary == nil || input.binaryReport != nil else {
            throw BastionError(
                .invalidRequest, "a daemon does not run programs on request",
                hint: "use the command line: `pgbastion upgrade-check --binary PATH`")
        }
        let target = try target(input)
        let view = await ElectionWait.view(of: context.gateway)
        let doctor = UpgradeChecks.ofDoctor.compactMap { id -> DiagnosisCheck? in
            var check = DiagnosisCheck.all.first { $0.id == id }
            // Nothing is wrong with a running operation, but the daemons that carry it out must not be restarted.
            if id == "no_operation_in_progress" { check?.severity = .error }
            return check
        }
        let answers = await DiagnosisRequest(topics: DoctorOperation.topics(of: doctor), of: view.memberNames).ask(in: context)
        var results: [DiagnosisResult] = []
        for check in doctor + [UpgradeChecks.directives, UpgradeChecks.peers] + own(target, input, view) {
            results += judge(check, view, answers)
        }
        return UpgradeReport(
            checks: results, order: order(view), from: view.version, to: target?.facts.version, notes: target?.facts.notes ?? [])
    }

    private struct Target {
        var facts: ReleaseFacts
        var report: BinaryReport?
    }

    private static func target(_ input: Input) throws(BastionError) -> Target? {
        if let text = input.binaryReport {
            let report = try JSONText.decode(BinaryReport.self, from: Array(text.utf8))
            if let wanted = input.to, wanted != report.version {
                throw BastionError(.invalidRequest, "\(report.path) is version \(report.version), not \(wanted)")
            }
            return Target(facts: report.release, report: report)
        }
        guard let wanted = input.to else { return nil }
        guard let facts = ReleaseTable.release(wanted) else {
            throw BastionError(
                .notFound, "version \"\(wanted)\" is not known to this program",
                detail: "known: \(ReleaseTable.all.map(\.version).joined(separator: ", "))",
                hint: "give the binary of that version: `pgbastion upgrade-check --to \(wanted) --binary PATH`")
        }
        return Target(facts: facts, report: nil)
    }

    private static func own(_ target: Target?, _ input: Input, _ view: ClusterView) -> [DiagnosisCheck] {
        target.map { UpgradeChecks.ofTarget($0.facts, from: view.version, downgrade: input.downgrade == true, report: $0.report) } ?? []
    }

    private static func judge(
        _ check: DiagnosisCheck, _ view: ClusterView, _ answers: [(node: NodeName, answer: Result<NodeDiagnosis, BastionError>)]
    ) -> [DiagnosisResult] {
        guard check.needs != .cluster else { return [check.result(on: DiagnosisSubject(diagnosis: nil, view: view, answers: answers))] }
        return answers.map { node, answer in
            var diagnosis: NodeDiagnosis?
            if case .success(let told) = answer { diagnosis = told }
            var result = check.result(on: DiagnosisSubject(diagnosis: diagnosis, view: view, answers: answers))
            result.node = node
            return result
        }
    }

    /// Replicas and witnesses first, the Raft leader last among them, the primary's node last of all. Of the replicas those first that
    /// nobody needs: who may take over, and whom others follow, waits until there is another one on the new version.
    static func order(_ view: ClusterView) -> [NodeName] {
        func rank(_ name: NodeName) -> (Int, Int, Int, NodeName) {
            let role = name == view.primary?.name ? 2 : name == view.raft.leader ? 1 : 0
            let tags = StateNode.Tags(view.node(named: name)?.tags?.unusual)
            return (role, view.followers(below: name), tags.nofailover ? 0 : tags.failoverPriority, name)
        }
        return view.memberNames.sorted { rank($0) < rank($1) }
    }
}

extension ClusterView {
    /// How many replicas stand below this one in the tree of replication, one behind the other; a circle ends at the number of nodes.
    fileprivate func followers(below name: NodeName) -> Int {
        guard name != primary?.name else { return 0 }
        var (depth, level) = (0, Set([name]))
        while depth < nodes.count {
            level = Set(nodes.filter { node in node.upstream.map { level.contains($0) } ?? false }.map(\.name))
            guard !level.isEmpty else { break }
            depth += 1
        }
        return depth
    }
}

/// What `upgrade-check` found.
package struct UpgradeReport: OperationOutput {
    package var ready: Bool
    package var checks: [DiagnosisResult]
    /// In which to upgrade the nodes, one after the other.
    package var order: [NodeName]
    package var from: String
    /// null without `to`.
    @Nullable package var to: String?
    package var notes: [String]

    init(checks: [DiagnosisResult], order: [NodeName], from: String, to: String?, notes: [String]) {
        (ready, self.checks) = (true, [])
        self.order = order
        self.from = from
        self.to = to
        self.notes = notes
        add(checks)
    }

    package mutating func add(_ results: [DiagnosisResult]) {
        checks += results
        ready = !checks.contains { $0.result == .fail && $0.severity != .info }
    }

    package var text: String {
        var table = TextTable("CHECK", "NODE", "RESULT", "MESSAGE")
        for check in checks { table.add(check.id, (check.node?.rawValue).orDash, check.result.rawValue, check.message) }
        let hints = checks.filter { $0.result == .fail }.compactMap { check in check.hint.map { "hint for \(check.id): \($0)" } }
        let step = to.map { "\(from) to \($0)" } ?? from
        return
            ([table.text] + hints + [
                "order: \(order.map(\.rawValue).joined(separator: ", "))", "\(step): \(ready ? "ready" : "not ready")\(caveat)",
            ])
            .joined(separator: "\n")
    }
    /// An upgrade by runbook provides these itself: it takes a backup, and the installation keeps the old program.
    private var caveat: String {
        let failed = checks.filter { $0.result == .fail && $0.severity != .info }.map(\.id)
        guard !ready, failed.allSatisfy(["backup.fresh", "backup.verified", "upgrade.rollback_copy"].contains) else { return "" }
        return " only for lack of a backup or a rollback copy, which the runbook rolling-upgrade makes"
    }
    package var names: [String] { order.map(\.rawValue) }
    package var exitStatus: Int32 { ready ? 0 : 2 }
}
