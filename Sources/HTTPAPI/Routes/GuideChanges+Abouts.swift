import ClusterModel
import Operations

extension GuideChanges {
    /// What is said of the guide's changes: their bodies are exactly these fields (Q03).
    enum Abouts {
        private static func query(_ definition: OperationDefinition) -> [ParameterDefinition] {
            OperationRoutes.changeFields(definition)
        }

        static let addPeer = RouteAbout(
            "add a node to the cluster", rows: ["E03"], query: query(PeerAddOperation.definition),
            body: [
                node("id", "name of the node", required: true),
                ParameterDefinition(
                    name: "address", kind: .address, help: "where its Raft port is reached: host, host:port or [::1]:port",
                    isRequired: true, example: "10.0.1.3:8300"),
                ParameterDefinition(name: "learner", kind: .flag, help: "stays a learner"),
            ], answers: [orPlan("committed as a learner, or nothing to do", PeerAddedShape.self, PeerAddOperation.Output.self)])

        static let removePeer = RouteAbout(
            "remove a node from the cluster", rows: ["E04"], query: query(PeerRemoveOperation.definition),
            body: [
                node("id", "name of the node", required: true),
                ParameterDefinition(
                    name: "force", kind: .flag, help: "also when the quorum would be lost", raisesRiskTo: .destructive),
            ], answers: [orPlan("removed", PeerRemovedShape.self, PeerRemoveOperation.Output.self)])

        static let transfer = RouteAbout(
            "move the Raft leadership", rows: ["E06"], query: query(RaftTransferOperation.definition),
            body: [node("to", "the new Raft leader"), node("from", "only if this node is the Raft leader")],
            answers: [orPlan("another node is the Raft leader", LeadershipShape.self, RaftTransferOperation.Output.self)])

        static let failover = RouteAbout(
            FailoverOperation.definition.summary, rows: ["E12"], query: query(FailoverOperation.definition),
            body: [
                node("to", "the new primary"),
                ParameterDefinition(
                    name: "allow_data_loss", kind: .size, help: "maximum amount of WAL that may be lost",
                    raisesRiskTo: .destructive),
            ], answers: changes(RoleChangeOutput.self))

        static let switchover = RouteAbout(
            SwitchoverOperation.definition.summary, rows: ["E13"], query: query(SwitchoverOperation.definition),
            body: [
                node("to", "the new primary"),
                ParameterDefinition(name: "max_lag", kind: .size, help: "how far behind it may be"),
            ], answers: changes(RoleChangeOutput.self))

        static let pause = RouteAbout(
            PauseOperation.definition.summary, rows: ["E14"], query: query(PauseOperation.definition),
            body: PauseOperation.definition.parameters,
            answers: [orPlan("paused, or nothing to do", PausedShape.self, PauseOutput.self)])

        static let resume = RouteAbout(
            ResumeOperation.definition.summary, rows: ["E15"], query: query(ResumeOperation.definition), body: [],
            answers: [orPlan("resumed, or nothing to do", PausedShape.self, PauseOutput.self)])

        static let reinitialize = RouteAbout(
            "replace the data of a node", rows: ["E16"], query: query(NodeReinitOperation.definition),
            body: [
                node("node", "the node; without it the one that answers"), node("from", "the node to copy from"),
                ParameterDefinition(
                    name: "method", kind: .choice, help: "how", choices: ReinitializeMethod.allCases.map(\.rawValue)),
            ],
            answers: changes(NodeReinitOperation.Output.self))

        /// The document, or with `dry_run` what would be done.
        static func orPlan<Body: Decodable & Sendable, Output: OperationOutput>(
            _ description: String, _ body: Body.Type, _ output: Output.Type
        ) -> RouteAbout.Answer {
            RouteAbout.Answer(200, "\(description); with `dry_run` the plan") {
                let schemas = [SchemaReader.schema(of: body), SchemaReader.schema(of: FinishedShape<Output>.self)]
                return .record([("anyOf", .array(schemas))])
            }
        }

        /// Without `wait` they start; with it they end.
        private static func changes<Output: OperationOutput>(_ output: Output.Type) -> [RouteAbout.Answer] {
            [
                RouteAbout.Answer(200, "the outcome that was waited for, the plan of a dry run, or nothing to do") {
                    .record([
                        (
                            "anyOf",
                            .array([
                                SchemaReader.schema(of: FinishedShape<Output>.self),
                                SchemaReader.schema(of: StartedShape.self),
                            ])
                        )
                    ])
                },
                .json(202, "started; follow `href`", StartedShape.self),
            ]
        }

        private static func node(_ name: String, _ help: String, required: Bool = false) -> ParameterDefinition {
            ParameterDefinition(name: name, kind: .nodeName, help: help, isRequired: required, example: "node2")
        }
    }
}
