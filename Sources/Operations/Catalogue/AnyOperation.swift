import ClusterModel

/// An operation without its types: JSON in, JSON out. The surfaces work with this.
package struct AnyOperation: Sendable {
    package let definition: OperationDefinition
    private let describing: @Sendable () -> JSONValue
    private let performing: @Sendable (JSONValue, OperationContext) async throws(BastionError) -> any OperationOutput
    private let reading: @Sendable (JSONValue) throws(BastionError) -> any OperationOutput

    package init<Wrapped: CatalogueOperation>(_ type: Wrapped.Type) {
        let definition = type.definition
        self.definition = definition
        describing = { SchemaReader.schema(of: Wrapped.Output.self) }
        performing = { input, context throws(BastionError) in
            try await type.perform(try InputValidation.decode(Wrapped.Input.self, from: input, against: definition), in: context)
        }
        reading = { data throws(BastionError) in try JSONText.decode(Wrapped.Output.self, from: data) }
    }

    /// Checks and decodes `input`, performs, and answers with success and failure alike.
    package func answer(input: JSONValue, in context: OperationContext) async -> OperationEnvelope {
        var data = JSONValue.null
        var warnings: [String] = []
        var failure: BastionError?
        do throws(BastionError) {
            let output = try await performing(input, context)
            data = try JSONText.value(of: output)
            warnings = output.warnings
            if context.dryRun, data["already_so"] != .bool(true), let steps = data["plan"]?["steps"]?.elements {
                let state = await ElectionWait.view(of: context.gateway).stateDocument
                let weaker = WeakerGuarantee.of(operation: definition.name, input: input, state: state)
                data.set(.array(steps + weaker.map { .string($0.text) }), at: ["plan", "steps"])
            }
        } catch {
            failure = error
        }
        var envelope = OperationEnvelope(
            kind: definition.resultKind, heading: await context.gateway.heading(), requestID: context.metadata.requestID)
        envelope.data = data
        envelope.warnings += warnings
        envelope.error = failure
        return envelope
    }

    /// JSON Schema of `data`, made from the type of the output.
    package var outputSchema: JSONValue { describing() }

    /// `data` as an envelope carries it, with its text forms.
    package func result(of data: JSONValue) throws(BastionError) -> OperationResult {
        OperationResult(try reading(data), data: data)
    }
}
