import ClusterModel
import Operations
import OperationsKit
import Testing

@Suite struct StandbyDemoteTests {
    private static let input: String = #"{"upstream":"green:5434","slot":"blue"}"#

    /// - Parameter kind: Of the operation when it has finished.
    private func gateway(kind: String = "standby_demote", problems: [String: String] = [:]) -> RecordedGateway {
        let view: ClusterView = ExampleCluster.healthy
        return RecordedGateway(
            view,
            behaviour: { request, view throws(BastionError) in
                #expect(request == .demoteToStandby(StandbyUpstream(host: "green", port: 5434, slot: "blue")))
                var operation = OperationView(id: "op-9", kind: kind, phase: "settle", startedAt: "x")
                operation.result = .succeeded
                operation.lsn = LSN(0x0300_0000)
                view.recentOperations = [operation]
                return ClusterReply(operationID: "op-9", summary: "initiated")
            }, nodeBehaviour: { _, _, _ throws(BastionError) in .inspected(.problems(problems)) })
    }

    @Test func `it says where the WAL ends`() async throws {
        let answer = try await run("standby.demote", Self.input, on: gateway(), wait: .seconds(5))
        #expect(try OperationEnvelope(parsing: answer.envelope).data?["lsn"]?.string == "0/3000000")
    }

    @Test func `a demotion that has become a failover is a failure, although the operation succeeded`() async throws {
        let answer = try await run("standby.demote", Self.input, on: gateway(kind: "failover"), wait: .seconds(5))
        #expect(answer.error?.hint?.contains("do not promote") == true)
    }

    @Test(arguments: UpstreamCheck.allCases)
    func `an objection of the upstream refuses before anything is submitted`(check: UpstreamCheck) async throws {
        let gateway = gateway(problems: [check.rawValue: "why"])
        let answer = try await run("standby.demote", Self.input, on: gateway)
        #expect(answer.exitStatus == 3)
        #expect(answer.error?.checks.map(\.id) == [check.rawValue])
        #expect(answer.error?.checks.first?.overridable == (check == .notDiverged))
        #expect(await gateway.submissions.isEmpty)
    }

    @Test(arguments: [#"{"upstream":"green:0"}"#, #"{"upstream":"a b"}"#, #"{"upstream":"green","slot":"Blue-1"}"#])
    func `a wrong address or slot is a usage error`(input: String) async throws {
        #expect(try await run("standby.demote", input, on: gateway()).exitStatus == 64)
    }
}
