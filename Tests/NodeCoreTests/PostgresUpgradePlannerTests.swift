import ClusterModel
import RaftCore
import Testing

@testable import FailoverCore
@testable import NodeCore

/// `a` serves PostgreSQL 15, and `b` and `c` stream from it.
@Suite final class PostgresUpgradePlannerTests {
    private static let system: UInt64 = 4242
    private var state: ClusterState = ClusterState()
    private var reports: [String: NodeReport] = [:]

    init() {
        state.systemIdentifier = Self.system
        state.lastToken = FencingToken(1)
        state.primary = PrimaryRecord(
            token: FencingToken(1), node: name("a"), memberID: member("a"), guardIncarnation: GuardIncarnation(rawValue: 1),
            timeline: TimelineID(2), phase: .serving, basis: .never)
        for node in ["a", "b", "c"] {
            var record: NodeRecord = NodeRecord(
                name: name(node), memberID: member(node), host: node, raftPort: 7000, postgresPort: 5434, kind: .data)
            record.standing = .ready
            state.nodes[record.name] = record
            var server: ServerFacts = ServerFacts(
                versionNumber: 150_010, systemIdentifier: Self.system, isInRecovery: node != "a", timeline: TimelineID(2))
            (server.flushLSN, server.replayedLSN) = (LSN(20 << 20), LSN(20 << 20))
            server.receiver = node == "a" ? nil : ReceiverFacts(status: "streaming")
            var report: NodeReport = NodeReport(node: record.name, memberID: record.memberID, version: "1.1.0")
            report.facts = PostgresFacts(dataDirectory: .present)
            report.facts?.server = server
            report.facts?.control = Self.control
            reports[node] = report
        }
    }

    private static let control: ControlFile = ControlFile(
        systemIdentifier: system, state: .shutDown, timeline: TimelineID(2), checkpointLSN: .zero, redoLSN: .zero,
        minimumRecoveryLSN: .zero, minimumRecoveryTimeline: TimelineID(2), hasChecksums: true, logHints: false)

    private var observed: ClusterObservation {
        let now: ClockStamp = ClockStamp(raw: 1_000_000_000)
        var store: ReportStore = ReportStore(localNode: name("a"))
        for report in reports.values { _ = store.record(report, now: now) }
        let raft: RaftNode = RaftNode(
            id: server("a"), settings: NodeSettings().raft, durable: DurableState(), initialMembership: Membership(voters: [server("a")]),
            seed: 1)
        return ClusterObservation(
            identity: identity("a", cluster: clusterID, kind: .data), state: state, raft: raft, reports: store, settings: PolicySettings(),
            now: now, wallTime: 0)
    }

    private var metadata: RequestMetadata { RequestMetadata(requestID: requestID("q1"), idempotencyKey: nil, actor: "ann") }

    private func decide(_ request: PostgresUpgradeRequest, overrides: [String] = []) -> RequestDecision {
        var (review, metadata): (ChangeReview, RequestMetadata) = (ChangeReview(overrides: overrides), self.metadata)
        metadata.overrides = overrides
        return PostgresUpgradePlanner(observed: observed, metadata: metadata).decide(request: request, review: &review)
    }

    private func start(to: Int = 18, keep: String? = nil, keepsNone: Bool = false, overrides: [String] = []) -> RequestDecision {
        let request: PostgresUpgradeRequest = .start(
            to: to, mode: .link, retained: keep.map(name), retainsNone: keepsNone, maxPauseMilliseconds: 5000)
        return decide(request, overrides: overrides)
    }

    /// `c` keeps the old version, and is stopped once the system identifier has changed.
    private func enter(phase: PostgresUpgrade.Phase) {
        var upgrade: PostgresUpgrade = PostgresUpgrade(
            id: "up", from: 15, to: 18, mode: .link, primary: name("a"), token: FencingToken(1), oldSystemIdentifier: Self.system)
        (upgrade.replicas, upgrade.retained, upgrade.phase) = ([name("b")], name("c"), phase)
        if [.promote, .analyze, .upgraded, .finalized].contains(phase) {
            upgrade.newSystemIdentifier = Self.system + 1
            reports["c"]?.facts?.server = nil
            reports["c"]?.stopped = StoppedServer(
                control: Self.control, end: WALPosition(timeline: TimelineID(2), lsn: LSN(900)), isCleanShutdown: true, wasStandby: true,
                history: [])
        }
        state.postgresUpgrade = upgrade
    }

    private func isBlocked(_ request: ClusterRequest) -> Bool { PostgresUpgradePlanner.refusal(of: request, observed: observed) != nil }

    // MARK: Start

    @Test func `AG27 the last replica keeps the old version, unless the operator names another one or none`() throws {
        let upgrade: PostgresUpgrade = try #require(start().started)
        #expect(upgrade.from == 15 && upgrade.to == 18 && upgrade.oldSystemIdentifier == Self.system)
        #expect(upgrade.participants == ["a", "b", "c"].map(name) && upgrade.retained == name("c") && upgrade.maxPauseMilliseconds == 5000)
        #expect(start(keep: "b").started?.retained == name("b") && start(keep: "b").started?.replicas == [name("c")])
        #expect(start(keepsNone: true).started?.replicas == ["b", "c"].map(name))
    }

    @Test func `AG27 an intact replica keeps the old version, unless the operator names a damaged one`() {
        var readiness: Readiness = Readiness()
        readiness.problems = [Readiness.Problem(message: "checksum failures", blocksRestart: false, blocksPromotion: true)]
        reports["c"]?.facts?.readiness = readiness
        #expect(start().started?.retained == name("b"))
        #expect(start(keep: "c").started?.retained == name("c"))
    }

    @Test func `AG27 only a replica that may be promoted is a way back`() {
        #expect(start(keep: "a").failedChecks == ["upgrade.way_back"])
        #expect(start(keep: "x").error?.code == .notFound)
        state.nodes[name("c")]?.tags.nofailover = true
        #expect(start().started?.retained == name("b"))
        #expect(start(keep: "c").failedChecks == ["upgrade.way_back"])
        state.nodes[name("b")]?.drained = true
        #expect(start().failedChecks == ["upgrade.way_back"])
        #expect(start(keepsNone: true).started != nil)
    }

    @Test func `AG27 the running version changes nothing, and an older one is refused`() {
        #expect(start(to: 15).isAlreadySo)
        #expect(start(to: 14).failedChecks == ["upgrade.version"])
        state.primary?.phase = .ended
        #expect(start().failedChecks == ["one_primary"])
    }

    @Test(arguments: ["silent", "not streaming", "delayed", "paused", "behind"])
    func `AG27 a replica that would miss the shutdown checkpoint is refused`(defect: String) {
        switch defect {
        case "silent": reports["b"] = nil
        case "not streaming": reports["b"]?.facts?.server?.receiver = nil
        case "delayed": reports["b"]?.facts?.server?.applyDelay = "1h"
        case "paused": reports["b"]?.facts?.server?.isReplayPaused = true
        default: reports["b"]?.facts?.server?.replayedLSN = LSN(9 << 20)
        }
        #expect(start().failedChecks == ["replica.caught_up"])
    }

    @Test func `AG27 one refusal names everything that speaks against the upgrade`() {
        state.operation = OperationRecord(
            id: "op", kind: .switchover, phase: .checkpoint, from: name("a"), to: name("b"), fromToken: FencingToken(1),
            ballot: FencingToken(2), isAutomatic: false)
        reports["b"]?.facts?.control?.hasChecksums = false
        reports["a"]?.facts?.server?.longestTransactionSeconds = 16
        reports["a"]?.facts?.server?.isBaseBackupRunning = true
        #expect(start().failedChecks == ["no_operation_in_progress", "upgrade.checksums", "no_long_transaction", "no_base_backup"])
    }

    @Test func `AG27 a slot of a consumer needs an override, and a member's slot does not`() {
        reports["a"]?.facts?.server?.slots = [SlotFacts(name: name("b").slotName, isPhysical: true, isActive: true)]
        #expect(start().started != nil)
        reports["a"]?.facts?.server?.slots.append(SlotFacts(name: "changes", isPhysical: false, isActive: true))
        #expect(start().failedChecks == ["upgrade.slots"])
        #expect(start(overrides: ["upgrade.slots"]).started != nil)
    }

    @Test func `AG28 unlogged data needs an override, which the upgrade records`() throws {
        #expect(try #require(start().started).discardsUnloggedData == false)
        reports["a"]?.facts?.readiness = Readiness()
        reports["a"]?.facts?.readiness?.unloggedRelations = ["shop.public.carts"]
        #expect(start().failedChecks == ["upgrade.unlogged_tables"])
        #expect(start(overrides: ["upgrade.unlogged_tables"]).started?.discardsUnloggedData == true)
    }

    @Test func `AG28 unlogged data that pg_upgrade by hand has kept is emptied only with an override`() throws {
        reports["a"]?.facts?.server = nil
        reports["a"]?.facts?.control?.checkpointLSN = LSN(32 << 20)
        reports["a"]?.facts?.data = DataVersion(major: 18, systemIdentifier: Self.system + 1)
        reports["b"]?.facts?.data = DataVersion(major: 15, systemIdentifier: Self.system)
        let manual: ManualUpgrade = try #require(observed.manualUpgrade)
        func accept(overrides: [String] = []) -> RequestDecision {
            var review: ChangeReview = ChangeReview(overrides: overrides)
            return PostgresUpgradePlanner(observed: observed, metadata: metadata).accept(manual: manual, node: name("a"), review: &review)
        }
        #expect(accept().command != nil)
        reports["a"]?.facts?.readiness = Readiness()
        reports["a"]?.facts?.readiness?.unloggedRelations = ["base/5/16384"]
        #expect(accept().failedChecks == ["no_unlogged_data"])
        #expect(accept(overrides: ["no_unlogged_data"]).command != nil)
    }

    @Test func `AG27 mode strict needs enough upgraded replicas that may be synchronous`() {
        state.synchronous.mode = .strict
        #expect(start().started != nil)
        state.nodes[name("b")]?.tags.nosync = true
        #expect(start().failedChecks == ["upgrade.synchronous"])
        #expect(start(keep: "b").started != nil)
    }

    @Test func `AG27 the same request follows an open upgrade, and another one is refused`() {
        enter(phase: .convert)
        #expect(start().isAlreadySo)
        #expect(start(to: 17).failedChecks == ["no_operation_in_progress"])
        enter(phase: .undo)
        #expect(start().failedChecks == ["no_operation_in_progress"])
        enter(phase: .rolledBack)
        #expect(start().started != nil)
    }

    // MARK: Rollback and end

    @Test func `AG27 a rollback before the promotion needs no consent, and restarts the old primary`() {
        enter(phase: .convert)
        let expected: UpgradeCommand = .rollBack(id: "up", from: .convert, reason: "requested by ann", restartsPrimary: true, base: nil)
        #expect(decide(.rollBack(discardsWrites: false)).command == expected)
        enter(phase: .undo)
        #expect(decide(.rollBack(discardsWrites: false)).isAlreadySo)
    }

    @Test func `AG27 a rollback after the promotion needs consent, and a retained replica that can be promoted`() {
        enter(phase: .upgraded)
        #expect(decide(.rollBack(discardsWrites: false)).failedChecks == ["upgrade.no_new_writes"])
        let base: UpgradeBase = UpgradeBase(
            systemIdentifier: Self.system, timeline: TimelineID(2), primary: AckRule.Member(node: name("c"), dataID: nil))
        let expected: UpgradeCommand = .rollBack(id: "up", from: .upgraded, reason: "requested by ann", restartsPrimary: true, base: base)
        #expect(decide(.rollBack(discardsWrites: true)).command == expected)
        state.nodes[name("c")]?.drained = true
        #expect(decide(.rollBack(discardsWrites: true)).error?.hint == "run `pgbastion node undrain c`")
        state.nodes[name("c")]?.drained = false
        reports["c"] = nil
        #expect(decide(.rollBack(discardsWrites: true)).failedChecks == ["upgrade.way_back"])
    }

    @Test func `AG27 only an upgrade whose primary serves is finalized, and that is final`() {
        #expect(decide(.finalize).failedChecks == ["upgrade.open"])
        enter(phase: .rolledBack)
        #expect(decide(.finalize).failedChecks == ["upgrade.open"])
        enter(phase: .replicas)
        #expect(decide(.finalize).failedChecks == ["one_primary"])
        enter(phase: .upgraded)
        #expect(decide(.finalize).command == .advance(id: "up", from: .upgraded, to: .finalized, detail: ""))
        reports["a"] = nil
        #expect(decide(.finalize).failedChecks == ["one_primary"])
        enter(phase: .finalized)
        #expect(decide(.finalize).isAlreadySo)
        #expect(decide(.rollBack(discardsWrites: true)).failedChecks == ["upgrade.open"])
    }

    // MARK: Other requests

    @Test func `AG27 other changes wait for the promotion, and the retained replica is left alone until the end`() {
        let switchover: ClusterRequest = .switchover(to: nil, maxLagBytes: nil, maxTransactionSeconds: nil)
        let failover: ClusterRequest = .failover(to: nil, allowDataLossBytes: nil)
        func orders(for node: String) -> [ClusterRequest] {
            [.fence(node: name(node)), .restart(node: name(node)), .reinitialize(node: name(node), from: nil, method: .auto)]
        }
        enter(phase: .prepare)
        #expect(([switchover] + orders(for: "b")).allSatisfy(isBlocked) && !isBlocked(failover))
        enter(phase: .convert)
        #expect(isBlocked(failover))
        enter(phase: .upgraded)
        #expect(!([switchover, failover] + orders(for: "b")).contains(where: isBlocked))
        #expect(orders(for: "c").allSatisfy(isBlocked))
        enter(phase: .finalized)
        #expect(!orders(for: "c").contains(where: isBlocked))
    }

    @Test func `AG27 the lock of a runbook refuses finalizing, but not a rollback`() {
        state.locks = [RunLock(runID: "r1", runbook: "major-upgrade", node: nil, holder: "ann@host", at: 1)]
        #expect(RunPlanner.lockRefusal(of: .upgradePostgres(.finalize), metadata: metadata, state: state)?.code == .locked)
        #expect(RunPlanner.lockRefusal(of: .upgradePostgres(.rollBack(discardsWrites: true)), metadata: metadata, state: state) == nil)
    }

    @Test(arguments: [(PostgresUpgrade.Phase.promote, 18, ["a", "b"]), (.undo, 15, ["c"])])
    func `AG27 a hint names the hook that vetoes a promotion`(phase: PostgresUpgrade.Phase, version: Int, candidates: [String]) throws {
        enter(phase: phase)
        for node in ["a", "b", "c"] where !candidates.contains(node) { state.nodes[name(node)]?.standing = .refused }
        state.primary?.phase = .ended
        state.operation = OperationRecord(
            id: "op", kind: .failover, phase: .pledge, from: name("a"), to: nil, fromToken: FencingToken(1), ballot: FencingToken(2),
            isAutomatic: false)
        func hints() -> [RecoveryHint] {
            PrimaryAdvisor(state: state, reports: [:], settings: PolicySettings(), node: name("a"), wallTime: 0).hints
        }
        #expect(hints().isEmpty)
        state.operation?.phases = [.init(name: "pledge", detail: "the hook before_promotion refused it", at: 0)]
        let hint: RecoveryHint = try #require(hints().first)
        #expect(hint.problem == "clients wait for a primary of PostgreSQL \(version); the hook before_promotion refused it")
        #expect(hint.steps == candidates.map { .init(on: name($0), run: "pgbastion config reload") })
    }
}

extension RequestDecision {
    fileprivate var error: BastionError? { if case .refuse(let error) = self { error } else { nil } }
    fileprivate var failedChecks: [String] { error?.checks.map(\.id) ?? [] }
    fileprivate var isAlreadySo: Bool { if case .reply(let reply) = self { reply.alreadySo } else { false } }
    fileprivate var command: UpgradeCommand? { if case .propose(.upgradePostgres(let command), _, _, _) = self { command } else { nil } }
    fileprivate var started: PostgresUpgrade? { if case .start(let upgrade) = command { upgrade } else { nil } }
}
