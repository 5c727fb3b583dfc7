import ClusterModel

/// `verify`: lets the data nodes read all their pages, and follows them.
package enum VerifyOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {
        package var node: NodeName?
        package var maxRate: SizeValue?
        package var cancel: Bool?
    }

    package typealias Output = VerifyOutput

    private static let defaultRate: SizeValue = SizeValue(bytes: 50 << 20)
    private static let interval: Duration = .milliseconds(250)
    /// Limit: a node that has not answered for this long counts as not verified.
    private static let patience: Duration = .seconds(15)

    package static let definition: OperationDefinition = OperationDefinition(
        name: "verify", summary: "read every page on every data node to find damage",
        discussion: """
            Each node checks its page headers, verifies the checksums in a base backup that it discards, looks for missing files, and
            runs amcheck in the databases that have that extension. No database is changed. A node with damage is avoided as the next
            primary until its data are replaced or a later run finds them intact. The exit status is 9 for damage, 1 if a node could
            not be verified, and 2 if some relations were checked neither by checksums nor by amcheck. An interruption stops the work.
            """,
        parameters: [
            ParameterDefinition(name: "node", kind: .nodeName, help: "only this node", example: "node2"),
            ParameterDefinition(
                name: "max_rate", kind: .size, help: "what each node reads in a second; 0 for no limit", defaultText: defaultRate.exactText,
                example: "200MiB"),
            ParameterDefinition(name: "cancel", kind: .flag, help: "stop a running verification instead"),
        ],
        risk: .reversible, errorCodes: [.notFound, .preconditionFailed, .timeout],
        examples: ["pgbastion verify", "pgbastion verify --node node2 --max-rate 200MiB"])

    /// A request with the same idempotency key continues the same verification, so a client can wait in short steps.
    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> Output {
        let view: ClusterView = await context.gateway.view()
        if let node = input.node, try view.requireNode(node).kind != .data {
            throw BastionError(.preconditionFailed, "node \"\(node)\" is a witness: it has no PostgreSQL", detail: "Nothing was changed.")
        }
        let names: [NodeName] = input.node.map { [$0] } ?? view.nodes.filter { $0.kind == .data }.map(\.name)
        guard !names.isEmpty else { throw BastionError(.preconditionFailed, "the cluster has no data node yet") }
        if context.dryRun {
            let steps: [String] = names.map { (input.cancel == true ? "stop the verification" : "read every page") + " on \($0)" }
            return Output(plan: try OperationPlan(operation: "verify", checks: [], steps: steps))
        }
        let order: VerificationOrder = VerificationOrder(
            id: context.metadata.idempotencyKey ?? context.metadata.requestID, bytesPerSecond: (input.maxRate ?? defaultRate).bytes)
        guard input.cancel != true else {
            let answers = await context.askAll(names, .inspect(.cancelVerification))
            for entry in answers { _ = try entry.answer.get() }
            return Output(cancelledOn: names)
        }
        let deadline: ContinuousClock.Instant = .now + (context.waitLimit ?? .zero)
        let reports: [NodeVerification] = await withTaskGroup(of: NodeVerification.self) { group in
            for name in names {
                group.addTask { NodeVerification(node: name, result: await follow(order, on: name, until: deadline, in: context)) }
            }
            var reports: [NodeVerification] = []
            for await report in group { reports.append(report) }
            return reports.sorted { $0.node < $1.node }
        }
        return Output(nodes: reports, primary: await context.gateway.view().primary?.name)
    }

    private static func follow(
        _ order: VerificationOrder, on node: NodeName, until deadline: ContinuousClock.Instant, in context: OperationContext
    ) async -> Verification {
        let request: NodeRequest = .inspect(.verify(order))
        var answeredAt: ContinuousClock.Instant = .now
        var report: Verification = Verification()
        while true {
            do throws(BastionError) {
                guard case .inspected(.verification(let answer)) = try await context.ask(node, request) else {
                    throw NodeReply.mismatch(request)
                }
                (report, answeredAt) = (answer, .now)
                if report.progress == nil || answeredAt >= deadline { return report }
            } catch {
                // That is how a member answers a question that it does not know.
                if error.code == .invalidData { return Verification(error: "its release of pgbastion has no `verify`; upgrade the node") }
                if ![.unavailable, .timeout, .busy].contains(error.code) || answeredAt.duration(to: .now) > patience {
                    report.progress = nil
                    report.fail(error)
                    return report
                }
            }
            do { try await Task.sleep(for: interval) } catch { return Verification(error: "the request was cancelled") }
        }
    }
}
