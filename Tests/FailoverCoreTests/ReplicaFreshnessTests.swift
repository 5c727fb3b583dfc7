import ClusterModel
import FailoverCore
import Testing

/// `w` watches the primary `a`, and the replica `b`.
@Suite final class ReplicaFreshnessTests {
    private var view: RoutingView = RoutingView(
        state: StateBench.serving().state, reports: [:], me: name("w"), holdsLease: false, isCutOff: false, splitBrain: false,
        settings: PolicySettings(), now: stamp(0), freshness: ReplicaFreshness())

    private var getsSessions: Bool { view.table.replicas.contains { $0.node == name("b") } }
    private var keepsSessions: Bool { view.table.cut[name("b")] == nil }

    /// - Parameter reports: Those that arrive in each second.
    private func run(seconds: Int, reports: (_ second: UInt64) -> [NodeReport]) {
        for _ in 0..<seconds {
            view.now = view.now.advanced(by: .seconds(1))
            for report in reports(UInt64(view.now.since(stamp(0)).components.seconds)) {
                view.reports[report.node] = TimedReport(report: report, at: view.now)
            }
            let seen: RoutingView = view
            view.freshness?.observe(seen)
        }
    }

    private func both(primary: UInt64, replica: UInt64) -> [NodeReport] {
        [report("a", .primary, lsn: primary), report("b", .replica, lsn: replica)]
    }

    @Test func `PX4 the age begins with the commit that a replica lacks, however long the primary was idle`() {
        run(seconds: 100) { _ in both(primary: 900, replica: 900) }
        run(seconds: 10) { _ in both(primary: 901, replica: 900) }
        #expect(getsSessions && keepsSessions)
        run(seconds: 1) { _ in both(primary: 901, replica: 900) }
        #expect(!getsSessions && !keepsSessions)
        run(seconds: 1) { _ in both(primary: 901, replica: 901) }
        #expect(getsSessions && keepsSessions)
    }

    @Test(arguments: [(UInt64(9), true), (11, false)])
    func `PX4 a replica that never catches up is judged by how late it is`(lateSeconds: UInt64, isServed: Bool) {
        run(seconds: 60) { both(primary: 900 + $0, replica: 900 + $0 - lateSeconds) }
        #expect(getsSessions == isServed && keepsSessions == isServed)
    }

    @Test func `PX4 a new daemon ends no session at once, and gives none to a replica of unknown age`() {
        run(seconds: 2) { _ in both(primary: 901, replica: 900) }
        #expect(!getsSessions && keepsSessions)
    }

    @Test(arguments: ["delayed by 8h", "replay is paused"])
    func `PX4 a delayed or paused replica is served only without a limit`(reason: String) throws {
        var reports: [NodeReport] = both(primary: 900, replica: 900)
        reports[1].facts?.server?.applyDelay = reason == "delayed by 8h" ? "8h" : nil
        reports[1].facts?.server?.isReplayPaused = reason == "replay is paused"
        run(seconds: 1) { _ in reports }
        #expect(view.reasonOutOfRotation(try #require(view.state.nodes[name("b")])) == reason)
        view.settings.replicaMaxAge = nil
        reports[0].facts?.server?.flushLSN = LSN(901)
        run(seconds: 60) { _ in reports }
        #expect(getsSessions && keepsSessions)
    }

    @Test(arguments: [true, false])
    func `PX4 without a primary, sessions stay unless this node could have missed a new one`(isCutOff: Bool) {
        run(seconds: 1) { _ in both(primary: 900, replica: 900) }
        view.state.primary?.phase = .ended
        view.isCutOff = isCutOff
        run(seconds: 20) { _ in [report("b", .catchingUp, lsn: 900)] }
        #expect(keepsSessions == !isCutOff)
    }

    @Test func `PX4 the stream vouches for a replica while the primary's daemon is away`() {
        view.state.nodes[name("a")]?.postgresPort = 6000
        var replica: NodeReport = report("b", .replica, lsn: 900)
        replica.facts?.server?.receiver?.port = 6000
        run(seconds: 1) { _ in both(primary: 900, replica: 900) }
        run(seconds: 20) { _ in [replica] }
        #expect(keepsSessions)
        replica.facts?.server?.receiver?.upstreamEnd = LSN(901)
        run(seconds: 11) { _ in [replica] }
        #expect(!keepsSessions)
    }

    @Test(arguments: [(UInt64(7), true), (6, false)])
    func `PX4 a record that is flushed only in part is no missing commit`(transactions: UInt64, isServed: Bool) {
        var reports: [NodeReport] = both(primary: 16_384, replica: 16_384)
        reports[0].facts?.server?.transactions = 7
        reports[1].facts?.server?.transactions = transactions
        reports[1].facts?.server?.replayedLSN = LSN(16_300)
        run(seconds: 15) { _ in reports }
        #expect(getsSessions == isServed && keepsSessions == isServed)
    }

    @Test func `SE13 a replica that keeps differing loses its sessions`() {
        var reports: [NodeReport] = both(primary: 900, replica: 900)
        run(seconds: 1) { _ in reports }
        reports[1].facts?.readiness = Readiness()
        reports[1].facts?.readiness?.add(differences: ["it differs"])
        run(seconds: 5) { _ in reports }
        #expect(!getsSessions && keepsSessions)
        run(seconds: 6) { _ in reports }
        #expect(view.table.cut[name("b")] == "it differs")
    }
}
