import ClusterModel
import Operations
import Synchronization
import Testing

@Suite struct WaitLoopTests {
    @Test(arguments: ["wait leader", "op wait op-48231"])
    func `a wait outlasts a restart of the daemon, within one deadline`(line: String) async throws {
        let attempts = Atomic(0)
        let invoker = FakeInvoker { (call: OperationCall) async throws(BastionError) -> [UInt8] in
            switch attempts.add(1, ordering: .relaxed).newValue {
            case 1:
                let error = BastionError(.unavailable, "the daemon is stopping")
                return OperationEnvelope(kind: "WaitResult", capturedAt: "", requestID: call.requestID, error: error).bytes
            case 2: throw BastionError(.unavailable, "no daemon answered")
            default: return try await FakeInvoker.sampleCluster().invoke(call).bytes
            }
        }
        let run = await Run("\(line) --timeout 1h", invoker: invoker)
        #expect(run.status == 0)
        #expect(run.errors == "pgbastion: note: the daemon is stopping; retrying until the timeout\n")
        let limits = invoker.calls.compactMap(\.waitLimit)
        try #require(limits.count == 3)
        #expect(limits[0] == .seconds(3600) && limits[1] < limits[0] && limits[2] < limits[1])
    }

    @Test func `without a daemon a wait ends with exit status 5`() async {
        let run = await Run("wait leader --timeout 250ms -q", invoker: .failing(BastionError(.unavailable, "no daemon answered")))
        #expect(run.status == 5)
        #expect(run.errors.hasPrefix("pgbastion: error: no daemon answered"))
    }

    @Test(arguments: [("wait leader", ErrorCode.unauthenticated), ("wait leader", .timeout), ("leader", .unavailable)])
    func `other errors and other commands are not retried`(line: String, code: ErrorCode) async {
        let invoker = FakeInvoker.failing(BastionError(code, "no"))
        #expect(await Run(line, invoker: invoker).status == code.exitStatus)
        #expect(invoker.calls.count == 1)
    }
}
