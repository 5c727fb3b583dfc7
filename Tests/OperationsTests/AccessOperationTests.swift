import ClusterModel
import Operations
import OperationsKit
import Testing

@Suite struct AccessOperationTests {
    private static let rules: String = #"{"rules":"host all all all md5\r\n"}"#

    /// - Parameter answer: nil: as the example cluster answers.
    private func gateway(answer: @escaping @Sendable (NodeName, Inspection) throws(BastionError) -> InspectionReply?) -> RecordedGateway {
        RecordedGateway(
            ExampleCluster.healthy,
            nodeBehaviour: { node, request, view throws(BastionError) in
                guard case .inspect(let inspection) = request else { return .done("done") }
                let special: InspectionReply? = try answer(node, inspection)
                return .inspected(special ?? ExampleInspection.answer(inspection, view))
            })
    }

    @Test func `a diff names the node and the place of its extra rule, and exits 2`() async throws {
        let gateway: RecordedGateway = gateway { node, inspection throws(BastionError) in
            guard node.rawValue == "node2", case .access(.compare) = inspection else { return nil }
            let wanted: RuleLines = RuleLines(hba: ["a", "b", "c", "d"], ident: [])
            let present: RuleLines = RuleLines(hba: ["a", "b", "c", "x"], ident: [])
            return .access(.comparison(RuleComparison(present: present, wanted: wanted, isManaged: true)))
        }
        #expect(try await text("hba.diff", on: gateway).hasSuffix("pg_hba.conf on node2:\n  c\n- d\n+ x"))
        #expect(try await run("hba.diff", on: gateway).exitStatus == 2)
    }

    @Test func `rules are committed only if no node rejects them`() async throws {
        let rejecting: RecordedGateway = gateway { node, inspection throws(BastionError) in
            guard node.rawValue == "node3", case .access(.compare) = inspection else { return nil }
            throw BastionError(.invalidConfiguration, "PostgreSQL rejects pg_hba.conf")
        }
        #expect(try await run("hba.set", Self.rules, on: rejecting).error?.code == .invalidData)
        #expect(await rejecting.submissions.isEmpty)
        let accepting: RecordedGateway = example()
        #expect(try await run("hba.set", #"{"file":"/etc/passwd"}"#, on: accepting).error?.code == .invalidRequest)
        #expect(try await run("hba.set", Self.rules, on: accepting, wait: .seconds(5)).error == nil)
        let expected: ClusterRequest = .setAccessRules(AccessText(hba: "host all all all md5\n", ident: nil), expectedVersion: nil)
        #expect(await accepting.submissions.map(\.request) == [expected])
    }

    @Test(arguments: ["hba.set", "hba.unset", "secrets.rotate"])
    func `only an administrator changes who gets in`(name: String) {
        #expect(Catalogue.operation(named: name)?.definition.requiredRole() == .admin)
    }

    @Test func `a rotation does not begin while a member is away, and does not finish if one fails`() async throws {
        for (failing, code, submissions) in [
            (RotationQuestion.status, ErrorCode.preconditionFailed, 0), (.adopt(generation: 1, isFinished: false), .incomplete, 1),
        ] {
            let gateway: RecordedGateway = gateway { node, inspection throws(BastionError) in
                guard node.rawValue == "node3", inspection == .rotation(failing) else { return nil }
                throw BastionError(.unavailable, "no answer")
            }
            #expect(try await run("secrets.rotate", on: gateway).error?.code == code)
            #expect(await gateway.submissions.count == submissions)
        }
    }

    @Test func `an unfinished rotation is continued, not begun again`() async throws {
        let gateway: RecordedGateway = gateway { _, _ throws(BastionError) in
            var status: RotationStatus = RotationStatus()
            status.generation = 4
            status.canResume = true
            return .rotation(status)
        }
        #expect(try await run("secrets.rotate", #"{"prepare":true}"#, on: gateway).error == nil)
        #expect(try await run("secrets.rotate", on: gateway).error == nil)
        let finish: ClusterRequest = .rotateSecrets(
            .finish(generation: 4, confirmed: ["node1", "node2", "node3"].map(ExampleCluster.name)))
        #expect(await gateway.submissions.map(\.request) == [finish])
    }
}
