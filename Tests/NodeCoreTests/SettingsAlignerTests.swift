import ClusterModel
import Testing

@testable import FailoverCore
@testable import NodeCore

/// `a` is the primary, and `b` its replica.
@Suite final class SettingsAlignerTests {
    private var state: ClusterState = ClusterState()
    private var aligner: SettingsAligner = SettingsAligner()
    private var now: ClockStamp = ClockStamp(raw: 0)

    init() {
        state.primary = PrimaryRecord(
            token: FencingToken(1), node: name("a"), memberID: member("a"), guardIncarnation: GuardIncarnation(rawValue: 1),
            timeline: TimelineID(2), phase: .serving, basis: .never)
        for node in ["a", "b"] {
            state.nodes[name(node)] = NodeRecord(
                name: name(node), memberID: member(node), host: node, raftPort: 7000, postgresPort: 5434, kind: .data)
        }
    }

    private func run(seconds: Int, primary: String, replica: String) -> [ClusterCommand] {
        (0..<seconds).compactMap { _ in
            now = now.advanced(by: .seconds(1))
            var reports: [NodeName: TimedReport] = [:]
            for (node, zone) in [("a", primary), ("b", replica)] {
                var report: NodeReport = NodeReport(node: name(node), memberID: member(node), version: "1")
                report.parametersVersion = state.postgresParameters?.version ?? 0
                report.facts = PostgresFacts(dataDirectory: .present)
                report.facts?.readiness = Readiness()
                report.facts?.readiness?.dependencies = DataDependencies(systemIdentifier: 1, settings: ["timezone": zone, "lc_time": "C"])
                reports[report.node] = TimedReport(report: report, at: now)
            }
            return aligner.command(state: state, reports: reports, now: now)
        }
    }

    @Test func `SE13 a lasting difference makes the primary's value a managed one, once`() {
        #expect(run(seconds: 2, primary: "Asia/Tokyo", replica: "GMT").isEmpty)
        #expect(run(seconds: 60, primary: "GMT", replica: "GMT").isEmpty)
        let commands: [ClusterCommand] = run(seconds: 60, primary: "Asia/Tokyo", replica: "GMT")
        #expect(commands == [.patchPostgresParameters(expectedVersion: 0, set: ["timezone": "Asia/Tokyo"], unset: [])])
    }

    @Test func `SE13 a managed value yields only to a primary that keeps another one`() {
        state.postgresParameters = PostgresParametersRecord(values: ["timezone": "UTC"], version: 4, updatedAt: 0, updatedBy: "operator")
        #expect(run(seconds: 60, primary: "UTC", replica: "GMT").isEmpty)
        #expect(run(seconds: 20, primary: "GMT", replica: "UTC").isEmpty)
        let commands: [ClusterCommand] = run(seconds: 20, primary: "GMT", replica: "UTC")
        #expect(commands == [.patchPostgresParameters(expectedVersion: 4, set: ["timezone": "GMT"], unset: [])])
    }
}
