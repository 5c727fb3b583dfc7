import ClusterModel
import Testing

/// D20: a change that would block the commits of strict mode is refused.
@Suite struct ReplicasLeftTests {
    private func refusal(required: Int, streaming: [Bool], overrides: [String] = []) throws -> BastionError? {
        var facts = ClusterFacts()
        facts.synchronousMode = "strict"
        facts.rules = [ClusterFacts.Rule(primary: try #require(NodeName("primary")), required: required, members: [])]
        for (index, isStreaming) in streaming.enumerated() {
            var node = ClusterFacts.Node(name: try #require(NodeName("node\(index)")), assessment: NodeAssessment(standing: "ready"))
            node.isStreaming = isStreaming
            facts.nodes.append(node)
        }
        var review = ChangeReview(overrides: overrides)
        ChangeChecks(facts: facts).reviewRemoval(&review, node: facts.nodes[0], force: false, movesPrimary: false)
        return review.refusal
    }

    @Test func `D20 a replica that commits cannot do without is removed only with an override`() throws {
        #expect(try refusal(required: 2, streaming: [true, true, false])?.checks.map(\.id) == ["synchronous.replicas_left"])
        #expect(try refusal(required: 2, streaming: [true, true], overrides: ["synchronous.replicas_left"]) == nil)
    }

    @Test func `D20 a spare replica, a lost one and that of a count of one may be removed`() throws {
        #expect(try refusal(required: 2, streaming: [true, true, true]) == nil)
        #expect(try refusal(required: 2, streaming: [false, true, true]) == nil)
        #expect(try refusal(required: 1, streaming: [true]) == nil)
    }
}
