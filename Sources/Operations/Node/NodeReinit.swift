import ClusterModel

/// `node.reinit`: a node's PostgreSQL data is replaced by a rewind or a clone.
package enum NodeReinitOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {
        package var node: NodeName
        package var from: NodeName?
        package var method: ReinitializeMethod?
        package var keepOld: DurationValue?
        package init(node: NodeName, from: NodeName? = nil, method: ReinitializeMethod? = nil) {
            self.node = node
            self.from = from
            self.method = method
        }
    }

    package struct Output: OperationOutput {
        @Nullable package var operationID: String?
        package var node: NodeName
        package var method: String
        @Nullable package var source: NodeName?
        @Nullable package var bytesCopied: UInt64?
        package var alreadySo: Bool
        package var summary: String
        @Nullable package var plan: OperationPlan?
        package var text: String { plan?.text ?? summary }
        package var names: [String] { [node.rawValue] }
    }

    package static let definition = OperationDefinition(
        name: "node.reinit", summary: "replace a node's PostgreSQL data by a rewind or a clone",
        discussion: """
            A clone is written beside the old data directory, which is kept as <data_dir>.quarantine-TIME until the new one is
            streaming and --keep-old has passed. Without that option, it is deleted earlier if less than 10 % of the disk is free. The
            node keeps its own configuration and key files. A rewind works in place.
            """,
        parameters: [
            ParameterDefinition(
                name: "node", kind: .nodeName, help: "the node whose data is replaced", isRequired: true, position: 0,
                example: "node3"),
            ParameterDefinition(name: "from", kind: .nodeName, help: "copy from this node; default is the primary"),
            ParameterDefinition(
                name: "method", kind: .choice, help: "how to replace the data", defaultText: "auto",
                choices: ReinitializeMethod.allCases.map(\.rawValue)),
            ParameterDefinition(
                name: "keep_old", kind: .duration, help: "how long the replaced data directory is kept", defaultText: "7d", example: "0"),
        ],
        risk: .disruptive, scope: .leader, checks: ["node.not_primary", "node.healthy", "synchronous.replicas_left*"], isIdempotent: false,
        errorCodes: [.preconditionFailed, .locked, .notFound, .noLeader, .timeout, .failed],
        examples: ["pgbastion node reinit node3 --yes", "pgbastion reinit node3 --method basebackup --yes"],
        aliases: ["reinit", "reinitialize"])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> Output {
        let view = await context.gateway.view()
        let method = input.method ?? .auto
        var output = Output(
            operationID: nil, node: input.node, method: method.rawValue, source: input.from ?? view.primary?.name,
            bytesCopied: nil, alreadySo: false, summary: "", plan: nil)
        let keepOld: UInt64? = input.keepOld.map { UInt64($0.seconds.rounded(.up)) }
        let reply = try await context.submit(.reinitialize(node: input.node, from: input.from, method: method, keepOldSeconds: keepOld))
        output.operationID = reply.operationID
        output.alreadySo = reply.alreadySo
        output.summary = reply.summary
        output.plan = reply.plan
        if context.dryRun, method != .rewind, let steps = reply.plan?.steps {
            let own: [String] = await cloneSteps(of: input, keepOldSeconds: keepOld, in: context).map { "\(input.node): \($0)" }
            // After the leader's steps that stop the server and name the source.
            output.plan?.steps.insert(contentsOf: own, at: min(2, steps.count))
        }
        guard !context.dryRun, let id = reply.operationID, let finished = try await OperationFollower.outcome(of: id, in: context) else {
            return output
        }
        output.bytesCopied = await context.gateway.view().node(named: input.node)?.job.bytesCopied
        output.source = finished.from ?? output.source
        output.summary = finished.message.isEmpty ? "\(input.node) was reinitialized" : finished.message
        return output
    }

    /// Only the node knows its disks. One that is down can still be given the order.
    private static func cloneSteps(of input: Input, keepOldSeconds: UInt64?, in context: OperationContext) async -> [String] {
        let request: NodeRequest = .inspect(.planClone(from: input.from, keepOldSeconds: keepOldSeconds))
        do throws(BastionError) {
            guard case .inspected(.steps(let steps)) = try await context.ask(input.node, request) else { throw NodeReply.mismatch(request) }
            return steps
        } catch {
            return ["its own steps, including what it deletes, are not known: \(error.message)"]
        }
    }
}
