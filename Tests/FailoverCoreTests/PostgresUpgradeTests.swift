import ClusterModel
import Testing

@testable import FailoverCore

/// `a` is the primary, `b` is upgraded in place, and `c` keeps the old version.
@Suite struct PostgresUpgradeTests {
    private static let newSystem: UInt64 = systemID + 1
    private let bench: PolicyBench = PolicyBench()

    init() {
        let primary: NodeRecord? = state.nodes[name("a")]
        for node in ["b", "c"] { bench.reports[name(node)]?.facts?.server?.receiver?.port = primary?.postgresPort }
        for node in ["b", "c"] { bench.reports[name(node)]?.facts?.server?.receiver?.host = primary?.host }
    }

    private var state: ClusterState { bench.cluster.state }
    private var phase: PostgresUpgrade.Phase? { state.postgresUpgrade?.phase }

    private static var record: PostgresUpgrade {
        var upgrade: PostgresUpgrade = PostgresUpgrade(
            id: "up", from: 15, to: 18, mode: .link, primary: name("a"), token: FencingToken(1), oldSystemIdentifier: systemID)
        upgrade.replicas = [name("b")]
        upgrade.retained = name("c")
        upgrade.maxPauseMilliseconds = 100_000
        return upgrade
    }

    private func setStage(_ stage: UpgradeProgress.Stage, on node: String) {
        bench.reports[name(node)]?.facts?.upgrade = UpgradeProgress(id: "up", stage: stage)
    }

    private func stop(_ node: String) {
        bench.set(node, .stopped)
        setStage(.prepared, on: node)
    }

    private func startNewVersion(on node: String) {
        bench.set(node, .catchingUp, lsn: 5000, timeline: 1)
        bench.reports[name(node)]?.facts?.server?.systemIdentifier = Self.newSystem
        setStage(.installed, on: node)
    }

    /// In phase `hold`, the time for the proxies passes.
    private func orderStop() {
        _ = bench.decide()
        bench.wait(100)
        bench.step()
    }

    private var holdsSessions: Bool {
        let view: RoutingView = RoutingView(
            state: state, reports: [:], me: name("w"), holdsLease: false, isCutOff: false, splitBrain: false, settings: PolicySettings(),
            now: stamp(0))
        return view.table.primary == nil && view.table.withoutPrimary == .hold
    }

    /// The nodes do what each phase asks of them.
    private func run(until last: PostgresUpgrade.Phase) {
        bench.cluster.must(.upgradePostgres(.start(Self.record)))
        for _ in 0..<6 where phase != last {
            switch phase {
            case .prepare: for node in ["a", "b", "c"] { setStage(.prepared, on: node) }
            case .hold:
                orderStop()
                stop("a")
                bench.step()
            case .stop: break
            case .convert:
                startNewVersion(on: "a")
                for node in ["b", "c"] { stop(node) }
            default: startNewVersion(on: "b")
            }
            bench.step()
        }
        #expect(phase == last)
    }

    /// `a` was assigned, and its hook refused. Both upgraded nodes have answered the next ballot.
    private func vetoPromotion() {
        run(until: .promote)
        bench.cluster.release(.cleanStop)
        _ = bench.decide()
        bench.cluster.must(.assignPrimary(assignment(2, "a", timeline: 3, parent: 1, .released, operation: "up-promote")))
        bench.cluster.must(.abandonAssignment(token: FencingToken(2), reason: "the hook refused"))
        bench.cluster.release(.fenced)
        for node in ["a", "b"] { bench.reports[name(node)]?.pledgedBallot = FencingToken(3) }
    }

    private func duty(of node: String, stage: UpgradeProgress.Stage?, system: UInt64 = systemID) -> UpgradeDuty? {
        var found: PostgresFacts = facts(node, nil)
        found.data = DataVersion(major: system == systemID ? 15 : 18, systemIdentifier: system)
        found.upgrade = stage.map { UpgradeProgress(id: "up", stage: $0) }
        return UpgradeDuty(state: state, node: name(node), facts: found)
    }

    @Test func `AG27 the system identifier changes in one step, which refuses the retained replica`() {
        run(until: .promote)
        #expect(state.systemIdentifier == Self.newSystem)
        #expect(["a", "b", "c"].map { state.nodes[name($0)]?.standing } == [.ready, .ready, .refused])
        #expect(state.operation?.to == name("a"))
        #expect(state.brokenInvariant(after: state) == nil)
    }

    @Test func `AG27 the new primary starts with its upgraded replica as synchronous member, on an unused timeline`() throws {
        run(until: .promote)
        bench.cluster.release(.cleanStop)
        _ = bench.decide()
        for node in ["a", "b"] { bench.pledge(node, at(1, 5000)) }
        bench.pledge("c", at(2, 900), stopped: true)
        let assigned: Assignment = try #require(bench.step().assigned)
        #expect(assigned.node == name("a") && assigned.timeline == TimelineID(3))
        #expect(assigned.rule.members.map(\.node) == [name("b")] && assigned.rule.required == 1)
        #expect(assigned.certificate?.provenZero == true)
    }

    @Test func `AG27 the retained replica is not promoted even if it is the only node that answers`() {
        run(until: .promote)
        bench.cluster.release(.cleanStop)
        bench.cluster.must(.finishOperation(id: "up-promote", result: .failed, message: ""))
        bench.cluster.state.postgresUpgrade?.phase = .upgraded
        bench.silent = [name("a"), name("b")]
        bench.wait(5000)
        #expect(bench.step().started?.kind == .failover)
        bench.cluster.state.operation?.allowDataLossBytes = .max
        _ = bench.decide()
        bench.pledge("c", at(2, 900), stopped: true)
        bench.wait(5000)
        #expect(bench.decide().assigned == nil)
    }

    @Test func `AG27 nothing is restarted or promoted while the servers are stopped`() {
        run(until: .convert)
        bench.wait(20_000)
        let decision: PolicyDecision = bench.decide()
        #expect(decision.command == nil && decision.orders.isEmpty)
        bench.cluster.refuses(.startOperation(operation("op", .failover, from: "a", fromToken: 1, ballot: 2)), "AG27")
    }

    @Test func `AG27 clients are not held while the primary has lost a replica's stream`() {
        run(until: .prepare)
        for node in ["a", "b", "c"] { setStage(.prepared, on: node) }
        bench.reports[name("a")]?.facts?.server?.replicas.removeLast()
        for _ in 0..<70 where phase == .prepare {
            bench.renew()
            bench.step()
            bench.wait(1000)
        }
        #expect(bench.now >= 60_000)
        #expect(phase == .rolledBack && state.postgresUpgrade?.history.last?.detail == "\"c\" does not stream")
    }

    @Test func `AG28 unlogged rows that a new Raft leader finds end the upgrade before the stop`() {
        run(until: .hold)
        bench.reports[name("a")]?.facts?.readiness = Readiness()
        bench.reports[name("a")]?.facts?.readiness?.unloggedRelations = ["shop.public.carts"]
        bench.policy = FailoverPolicy(settings: PolicySettings())
        bench.step()
        #expect(phase == .rolledBack && UpgradeStop.directive(in: state) == nil && !holdsSessions)
    }

    @Test func `AG28 the primary stays stopped in phase hold until its files are read`() {
        run(until: .hold)
        #expect(duty(of: "a", stage: .prepared) == nil)
        orderStop()
        #expect(duty(of: "a", stage: .prepared) == .stayStopped && duty(of: "b", stage: .prepared) == nil)
        stop("a")
        bench.reports[name("a")]?.stopped = nil
        let decision: PolicyDecision = bench.decide()
        #expect(decision.command == nil && decision.orders.isEmpty)
        stop("a")
        bench.step()
        #expect(phase == .stop && state.postgresUpgrade?.history.last?.detail == "a shuts down")
        bench.step()
        #expect(state.directives.last?.status == .completed && UpgradeStop.directive(in: state) == nil)
    }

    @Test func `AG28 unlogged data in the stopped primary's files ends the upgrade, and it starts in place`() throws {
        run(until: .hold)
        orderStop()
        stop("a")
        bench.reports[name("a")]?.stopped?.unloggedFiles = ["base/5/16384"]
        bench.step()
        #expect(phase == .rolledBack && state.postgresUpgrade?.history.last?.detail.contains("base/5/16384") == true)
        #expect(state.primary?.phase == .serving && state.operation == nil && holdsSessions)
        let decision: PolicyDecision = bench.decide()
        #expect(decision.command == nil && decision.orders[name("a")] == .restartInPlace(FencingToken(1)))

        let primary: AgentBench = AgentBench("a")
        primary.context.state = state
        primary.stopped(at(2, 900), wasStandby: false, guardState: .armed, token: 1)
        primary.order(.restartInPlace(FencingToken(1)))
        for _ in 0..<3 where primary.starts.isEmpty { primary.turn() }
        #expect(primary.starts == [.startInPlace(FencingToken(1))])

        let directive: DirectiveRecord = try #require(UpgradeStop.directive(in: state))
        bench.set("a", .primary)
        bench.reports[name("a")]?.directiveResults[directive.id] = .some(nil)
        bench.step()
        #expect(state.lastToken == FencingToken(1) && !holdsSessions)
    }

    @Test func `AG28 unlogged data that the operator has given up does not end the upgrade`() {
        run(until: .hold)
        bench.cluster.state.postgresUpgrade?.discardUnloggedData()
        orderStop()
        stop("a")
        bench.reports[name("a")]?.stopped?.unloggedFiles = ["base/5/16384"]
        bench.step()
        #expect(phase == .stop)
    }

    @Test func `AG27 a primary that is lost during its shutdown is replaced after the rollback`() {
        run(until: .hold)
        orderStop()
        bench.silent = [name("a")]
        for _ in 0..<100 where state.operation == nil {
            bench.wait(1000)
            bench.step()
        }
        #expect(phase == .rolledBack && state.operation?.kind == .failover)
    }

    @Test func `AG27 pg_upgrade waits until every replica has replayed the shutdown checkpoint`() {
        run(until: .stop)
        stop("a")
        bench.set("c", .catchingUp, lsn: 800)
        bench.step()
        #expect(phase == .stop)
        bench.wait(60_000)
        bench.step()
        #expect(phase == .undo)
    }

    @Test func `AG27 a replica that stopped at another checkpoint rolls the upgrade back`() {
        run(until: .convert)
        stop("b")
        bench.reports[name("b")]?.stopped?.control.checkpointLSN = LSN(7)
        bench.step()
        #expect(phase == .undo && state.systemIdentifier == systemID)
        #expect(state.operation?.to == name("a"))
    }

    @Test(arguments: [PostgresUpgrade.Phase.prepare, .hold, .stop, .convert, .replicas])
    func `AG27 a failed step before the promotion rolls back`(failing: PostgresUpgrade.Phase) {
        run(until: failing)
        bench.reports[name("b")]?.upgrade = UpgradeReport(id: "up", failure: "disk full")
        bench.step()
        let wasStopped: Bool = failing != .prepare && failing != .hold
        #expect(phase == (wasStopped ? .undo : .rolledBack))
        #expect(state.primary?.phase == (wasStopped ? .ended : .serving))
        #expect(state.postgresUpgrade?.history.last?.detail == "on \"b\": disk full")
    }

    @Test func `AG27 without its primary a rollback leaves the choice to an ordinary failover`() {
        run(until: .convert)
        bench.silent = [name("a")]
        bench.wait(2000)
        bench.step()
        bench.wait(30_000)
        bench.step()
        #expect(phase == .undo && state.operation == nil)
        #expect(bench.step().started?.kind == .failover)
    }

    @Test func `AG27 a pause beyond the limit rolls back`() {
        run(until: .convert)
        bench.wait(100_000)
        bench.step()
        #expect(phase == .undo)
    }

    @Test func `AG27 promotions that were all vetoed roll back to the retained replica`() {
        vetoPromotion()
        bench.wait(119_000)
        bench.step()
        #expect(phase == .promote)
        bench.wait(1000)
        bench.step()
        #expect(phase == .undo && state.systemIdentifier == systemID && state.operation?.to == name("c"))
        #expect(state.postgresUpgrade?.history.last?.detail.contains("the hook refused") == true)
        #expect(state.brokenInvariant(after: state) == nil)
    }

    @Test(arguments: ["promoted", "served", "silent", "unpledged", "leased", "unreleased", "assigned"])
    func `AG27 nothing is rolled back automatically if the new version may have accepted a write`(doubt: String) {
        vetoPromotion()
        switch doubt {
        case "promoted": bench.reports[name("a")]?.facts?.server?.timeline = TimelineID(3)
        case "served": bench.cluster.state.timelines[1].forkLSN = LSN(5000)
        case "silent": bench.silent = [name("b")]
        case "unpledged": bench.reports[name("a")]?.pledgedBallot = FencingToken(2)
        case "leased": bench.reports[name("a")]?.guardStatus?.state = .armed
        case "unreleased": bench.cluster.state.primary?.released = nil
        default: bench.cluster.must(.assignPrimary(assignment(3, "b", timeline: 4, parent: 1, .released, operation: "up-promote")))
        }
        bench.wait(120_000)
        bench.step()
        #expect(phase == .promote)
    }

    @Test func `AG27 a replica watches closely for the primary's shutdown checkpoint`() {
        let replica: AgentBench = AgentBench("b")
        replica.context.state.postgresUpgrade = Self.record
        replica.context.state.postgresUpgrade?.phase = .hold
        for _ in 0..<4 { replica.turn() }
        #expect(!replica.evaluate().contains(.watchClosely))
        replica.context.state.postgresUpgrade?.phase = .stop
        #expect(replica.evaluate().contains(.watchClosely))
    }

    @Test func `AG27 after the promotion only the retained replica is a way back`() throws {
        run(until: .promote)
        let upgrade: PostgresUpgrade = try #require(state.postgresUpgrade)
        bench.cluster.refuses(.upgradePostgres(.rollBack(id: "up", from: .promote, reason: "", restartsPrimary: true, base: nil)), "AG27")
        #expect(UpgradeCommand(rollingBack: upgrade, reason: "", report: { _ in nil }) == nil)
        let command: UpgradeCommand? = UpgradeCommand(rollingBack: upgrade, reason: "", report: { $0.flatMap { bench.reports[$0] } })
        bench.cluster.must(.upgradePostgres(try #require(command)))
        #expect(state.systemIdentifier == systemID && state.operation?.to == name("c"))
        #expect(["a", "b", "c"].map { state.nodes[name($0)]?.standing } == [.refused, .refused, .ready])
        #expect(duty(of: "a", stage: .installed, system: Self.newSystem) == .stayStopped)
        bench.cluster.state.postgresUpgrade?.phase = .rolledBack
        #expect(duty(of: "a", stage: .installed, system: Self.newSystem) == .perform(.quarantine))
    }

    @Test func `AG27 old data is neither moved nor deleted before the upgrade is finalized`() {
        run(until: .promote)
        for open in [PostgresUpgrade.Phase.promote, .analyze, .upgraded] {
            bench.cluster.state.postgresUpgrade?.phase = open
            #expect(duty(of: "c", stage: .prepared) == .stayStopped)
            #expect(duty(of: "b", stage: .installed, system: Self.newSystem) == nil)
        }
        bench.cluster.state.postgresUpgrade?.phase = .finalized
        #expect(duty(of: "c", stage: .prepared) == .perform(.quarantine))
        #expect(duty(of: "b", stage: .installed, system: Self.newSystem) == .perform(.deleteUnused))
    }

    @Test(arguments: [UpgradeProgress.Stage.retiring, .installing, .installed])
    func `AG27 a node that missed the rollback puts its old data back first`(stage: UpgradeProgress.Stage) {
        run(until: .replicas)
        bench.cluster.state.postgresUpgrade?.phase = .rolledBack
        #expect(duty(of: "b", stage: stage, system: Self.newSystem) == .perform(.restore))
    }

    @Test(arguments: [(18, false), (15, true)])
    func `AG27 a primary that was upgraded by hand blocks a failover, and other foreign data does not`(major: Int, failsOver: Bool) {
        bench.set("a", .stopped)
        bench.reports[name("a")]?.facts?.data = DataVersion(major: major, systemIdentifier: Self.newSystem)
        bench.reports[name("b")]?.facts?.data = DataVersion(major: 15, systemIdentifier: systemID)
        bench.cluster.failover(released: true)
        _ = bench.decide()
        for node in ["b", "c"] { bench.pledge(node, at(2, 900)) }
        _ = bench.decide()
        bench.wait(2000)
        #expect((bench.decide().assigned != nil) == failsOver)
    }
}
