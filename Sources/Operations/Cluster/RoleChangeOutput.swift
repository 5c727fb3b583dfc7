import ClusterModel

/// What `switchover` and `failover` answer.
package struct RoleChangeOutput: OperationOutput {
    @Nullable package var operationID: String?
    @Nullable package var from: NodeName?
    @Nullable package var to: NodeName?
    @Nullable package var oldTimeline: TimelineID?
    @Nullable package var newTimeline: TimelineID?
    @Nullable package var lsn: LSN?
    /// How long writes waited; null while unknown.
    @Nullable package var writeGapSeconds: Double?
    package var phases: [OperationRow.Phase]
    @Nullable package var lostBytesMax: UInt64?
    @Nullable package var provenLossless: Bool?
    @Nullable package var fenceMethod: String?
    package var finished: Bool
    package var alreadySo: Bool
    package var summary: String
    @Nullable package var plan: OperationPlan?
    /// Set when the change begins later (`at`).
    @Nullable package var planned: PlanRow? = nil
    /// Of a switchover that has finished, and of its dry run.
    @Nullable package var sessions: SessionAccount? = nil

    package var names: [String] { to.map { [$0.rawValue] } ?? [] }

    package var text: String {
        if let plan { return plan.text }
        guard finished, let to else { return summary }
        var sentence = "\(to) is the primary" + (newTimeline.map { " (timeline \($0))" } ?? "")
        if let writeGapSeconds { sentence += "; writes waited \(DecimalText.oneDigit(writeGapSeconds)) s" }
        if let end = endOfLease { sentence += "; \(end)" }
        if provenLossless == true { sentence += lostBytesMax == 0 ? "; nothing acknowledged was lost" : "; no synchronous commit was lost" }
        if provenLossless == false {
            sentence += lostBytesMax.map { "; at most \(SizeValue(bytes: $0)) were lost" } ?? "; the loss is unknown"
        }
        // The Raft leader's message goes on with whom the shutdown has disconnected, and who does not stream yet.
        let notes: [String] = summary.split(separator: "; ").dropFirst().map { VisibleText.line(String($0)) }
        return ([sentence] + notes + (sessions?.lines(for: .success) ?? [])).joined(separator: "\n")
    }

    /// Why the old primary cannot write any more; nil when there was none, or it is the same node.
    private var endOfLease: String? {
        guard let from, from != to else { return nil }
        return switch fenceMethod {
        case "released": "\(from) released its lease"
        case "expired": "the lease of \(from) ended"
        case "attested": "\(from) is off, as an operator confirmed"
        default: nil
        }
    }

    package var warnings: [String] {
        guard provenLossless == false, lostBytesMax != 0 else { return [] }
        return [lostBytesMax.map { "at most \($0) bytes of WAL were lost" } ?? "an unknown amount of WAL was lost"]
    }
}

extension RoleChangeOutput {
    /// An accepted change that is not followed, or was already so, or was only rehearsed.
    init(_ reply: ClusterReply, from: NodeName?, to: NodeName?) {
        var summary = reply.summary
        if !reply.alreadySo, reply.plan == nil, let id = reply.operationID {
            summary += (summary.isEmpty ? "" : "; ") + "follow it with `pgbastion op wait \(id)`"
        }
        self.init(
            operationID: reply.operationID, from: from, to: reply.target ?? to, oldTimeline: nil, newTimeline: nil, lsn: nil,
            writeGapSeconds: nil, phases: [], lostBytesMax: nil, provenLossless: nil, fenceMethod: nil, finished: false,
            alreadySo: reply.alreadySo, summary: summary, plan: reply.plan)
    }

    init(_ operation: OperationView) {
        let row = OperationRow(operation)
        self.init(
            operationID: row.id, from: row.from, to: row.to, oldTimeline: row.oldTimeline,
            newTimeline: row.newTimeline, lsn: row.lsn, writeGapSeconds: RoleChangeOutput.writeGap(row),
            phases: row.phases, lostBytesMax: row.lostBytesMax, provenLossless: row.provenLossless,
            fenceMethod: row.fenceMethod, finished: true, alreadySo: false, summary: operation.message, plan: nil)
    }

    /// From the hold of new transactions to their release; known for a switchover only.
    private static func writeGap(_ row: OperationRow) -> Double? {
        let waiting: Set<String> = ["hold", "stop", "receive", "promote", "release"]
        let phases = row.phases.filter { waiting.contains($0.name) }
        return row.kind == "switchover" && !phases.isEmpty ? phases.reduce(0) { $0 + $1.elapsedSeconds } : nil
    }

    /// What became of a change, followed to its end when somebody wants to wait.
    static func outcome(
        of reply: ClusterReply, from old: NodeName?, to target: NodeName?, in context: OperationContext
    ) async throws(BastionError) -> RoleChangeOutput {
        guard !reply.alreadySo, let id = reply.operationID,
            let finished = try await OperationFollower.outcome(of: id, in: context)
        else { return RoleChangeOutput(reply, from: old, to: target) }
        return RoleChangeOutput(finished)
    }

    func checkPrimary(requested: NodeName?, by definition: OperationDefinition) throws(BastionError) {
        guard finished, let to, let operationID else { return }
        let request = PromotionRequest(operation: definition.name, node: requested?.rawValue)
        if let failure = request?.failure(operationID: operationID, oldPrimary: from?.rawValue, newPrimary: to.rawValue) { throw failure }
    }

    static let siteParameter: ParameterDefinition = ParameterDefinition(
        name: "site", kind: .text, help: "the site of the new primary; its best replica is chosen now", example: "west")

    /// The node that NODE, `--to` or `--site` asks for; nil leaves the choice to the Raft leader.
    static func target(node: NodeName?, to: NodeName?, site: String?, in view: ClusterView) throws(BastionError) -> NodeName? {
        guard let site else { return try target(node, to) }
        guard node == nil, to == nil else { throw BastionError(.usage, "--site and a node cannot be combined", hint: "give one of them") }
        return try ChangeChecks(facts: DocumentFacts(document: view.stateDocument).facts).target(inSite: site)
    }

    /// The answer if `--site` has found the primary itself.
    init?(site: String?, target: NodeName?, primary: NodeName?) {
        guard let site, let primary, target == primary else { return nil }
        self.init(ClusterReply(alreadySo: true, summary: "the primary \(primary) is already in site \(site)"), from: primary, to: primary)
    }

    /// NODE and `--to` name the same node when both are given.
    static func target(_ node: NodeName?, _ to: NodeName?) throws(BastionError) -> NodeName? {
        guard let node, let to, node != to else { return node ?? to }
        throw BastionError(.invalidRequest, "\"node\" is \(node) and \"to\" is \(to)", hint: "give one of them")
    }
}
