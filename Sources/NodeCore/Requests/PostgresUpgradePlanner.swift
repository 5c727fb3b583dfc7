import ClusterModel
import FailoverCore

/// AG27: plans the start, the rollback and the end of a major upgrade, and the acceptance of one that was done by hand.
struct PostgresUpgradePlanner: RequestPlanner {
    /// Limit: as for a switchover.
    private static let maxLagBytes: UInt64 = 10 << 20
    private static let maxTransactionSeconds: Double = 15
    private static let unloggedCheck: String = "upgrade.unlogged_tables"

    let observed: ClusterObservation
    let metadata: RequestMetadata

    /// Why another request has to wait for an upgrade.
    static func refusal(of request: ClusterRequest, observed: ClusterObservation) -> BastionError? {
        let upgrade: PostgresUpgrade? = observed.state.postgresUpgrade
        let isEarly: Bool = upgrade.map { $0.isRunning && !$0.wasPromoted && !$0.isRollingBack } ?? false
        let isBlocked: Bool
        switch request {
        case .resume, .failover:
            if let manual = observed.manualUpgrade {
                return .refusal("one_primary", manual.problem, "run `\(manual.acceptCommand)`, or put the old data directory back")
            }
            isBlocked = upgrade?.suspendsFailover == true
        case .reinitialize(let node, _, _, _), .restart(let node), .fence(let node):
            isBlocked = isEarly || upgrade?.retains(node: node) == true
        case .switchover, .pause, .addPeer, .removePeer, .drain, .tag, .patchPostgresParameters, .setAccessRules, .rotateSecrets:
            isBlocked = isEarly
        // A standby cluster can neither finalize an upgrade nor roll it back.
        case .demoteToStandby: isBlocked = upgrade?.isClosed == false
        default: isBlocked = false
        }
        guard isBlocked, let upgrade else { return nil }
        return .refusal(
            "no_operation_in_progress", "the upgrade to PostgreSQL \(upgrade.to) is in phase \(upgrade.phase.rawValue)",
            "see `pgbastion postgres upgrade-status`")
    }

    func decide(request: PostgresUpgradeRequest, review: inout ChangeReview) -> RequestDecision {
        switch request {
        case .start(let to, let mode, let retained, let retainsNone, let maxPause):
            return start(to: to, mode: mode, retained: retained, retainsNone: retainsNone, maxPauseMilliseconds: maxPause, review: &review)
        case .rollBack(let discardsWrites): return rollBack(discardsWrites: discardsWrites, review: &review)
        case .finalize: return finalize(review: &review)
        }
    }

    func accept(manual: ManualUpgrade, node: NodeName, review: inout ChangeReview) -> RequestDecision {
        guard node == manual.node else { return .refuse(.refusal("one_primary", manual.problem, "run `\(manual.acceptCommand)`")) }
        guard let facts = observed.fresh(node)?.facts, let control = facts.control, control.state == .shutDown else {
            return .refuse(
                .refusal(
                    "node.healthy", "the upgraded data on \"\(node)\" is not shut down cleanly, or cannot be read",
                    "stop its server, set postgresql.bin_dir to the programs of PostgreSQL \(manual.data.major), and restart the daemon"))
        }
        let old: [(node: NodeRecord, end: LSN)] = state.dataNodes.compactMap { record in
            guard let report = observed.fresh(record.name), report.facts?.data?.systemIdentifier == state.systemIdentifier,
                let end = report.position?.lsn ?? report.facts?.control?.checkpointLSN
            else { return nil }
            return (record, end)
        }
        let ahead: NodeName? = old.first { $0.end > control.checkpointLSN }?.node.name
        review.ask(
            "not_most_recent",
            ahead.map { .refusal("not_most_recent", "\"\($0)\" has WAL beyond the upgraded data", nil, overridable: true) })
        if let files = facts.readiness?.unloggedRelations, !UnloggedData.isDisposable(parameters: state.postgresParameters?.values) {
            let refusal: BastionError = .refusal(
                UnloggedData.checkID, "the promotion would empty the unlogged relations \(UnloggedData.list(names: files))",
                "stop the daemon and the guard there, start PostgreSQL yourself, and make them logged", overridable: true)
            review.ask(UnloggedData.checkID, refusal)
        }
        if let refusal = review.refusal { return .refuse(refusal) }
        var upgrade: PostgresUpgrade = PostgresUpgrade(
            id: nextOperationID, from: manual.from, to: manual.data.major, mode: nil, primary: node, token: state.lastToken,
            oldSystemIdentifier: state.systemIdentifier ?? 0)
        upgrade.retained = old.filter { mayBeRetained(node: $0.node) }.max { ($0.end, $0.node.name) < ($1.end, $1.node.name) }?.node.name
        review.steps =
            ["accept the data of PostgreSQL \(upgrade.to) on \(node), and promote it", "clone the other nodes"]
            + retentionSteps(of: upgrade)
        let base: UpgradeBase = UpgradeBase(
            systemIdentifier: manual.data.systemIdentifier, timeline: control.timeline,
            primary: AckRule.Member(node: node, dataID: facts.dataID))
        return propose(.accept(upgrade, base), id: nil, summary: "\"\(node)\" is accepted as the primary with PostgreSQL \(upgrade.to)")
    }

    private func start(
        to: Int, mode: PostgresUpgrade.Mode, retained: NodeName?, retainsNone: Bool, maxPauseMilliseconds: Int64,
        review: inout ChangeReview
    ) -> RequestDecision {
        if let open = state.postgresUpgrade, !open.isClosed { return repeated(upgrade: open, to: to) }
        guard let primary = state.primary, observed.answers(primary), let server = observed.fresh(primary.node)?.facts?.server else {
            return .refuse(.refusal("one_primary", "no primary serves now", "see `pgbastion status`"))
        }
        let from: Int = server.versionNumber / 10_000
        guard to != from else { return alreadySo("the cluster runs PostgreSQL \(to)") }
        if let retained, state.nodes[retained] == nil { return .refuse(notFound(retained)) }
        let replicas: [NodeRecord] = state.dataNodes.filter { $0.name != primary.node }
        var upgrade: PostgresUpgrade = PostgresUpgrade(
            id: nextOperationID, from: from, to: to, mode: mode, primary: primary.node, token: primary.token,
            oldSystemIdentifier: server.systemIdentifier)
        let keepers: [NodeName] = replicas.filter { mayBeRetained(node: $0) && $0.name == retained ?? $0.name }.map(\.name)
        // A rollback promotes this replica, and clones the others from it.
        let sound: NodeName? = keepers.last { observed.fresh($0)?.facts?.readiness?.promotionObstacle == nil }
        upgrade.retained = retainsNone ? nil : sound ?? keepers.last
        upgrade.replicas = replicas.map(\.name).filter { $0 != upgrade.retained }
        upgrade.maxPauseMilliseconds = maxPauseMilliseconds
        let behind: [String] = Self.slotsBehind(server: server)
        if !behind.isEmpty { upgrade.expendableSlots = behind }
        if metadata.overrides.contains(Self.unloggedCheck) { upgrade.discardUnloggedData() }
        review.ask("upgrade.version", to > from, or: "the cluster runs PostgreSQL \(from), which is newer than \(to)")
        reviewCluster(upgrade: upgrade, server: server, review: &review)
        review.ask(
            "upgrade.way_back", retainsNone || upgrade.retained != nil,
            or: retained.map { "\"\($0)\" is not a replica that may be promoted" } ?? "no replica can keep the old version",
            "name one with `--keep NODE`, or do without a rollback with `--keep-none`")
        let names: String = upgrade.replicas.map(\.rawValue).joined(separator: ", ")
        review.steps =
            [
                "hold new sessions, and stop every server at the same checkpoint",
                "run pg_upgrade --\(mode.rawValue) from \(from) to \(to) on \(primary.node)",
            ] + (names.isEmpty ? [] : ["upgrade \(names) in place, copying only the catalog"])
            + ["promote \(primary.node), release the held sessions, and run ANALYZE in stages"] + retentionSteps(of: upgrade)
        if let refusal = review.refusal { return .refuse(refusal) }
        return propose(.start(upgrade), id: upgrade.id, summary: "the upgrade to PostgreSQL \(to) has begun")
    }

    /// The same request follows the upgrade that is under way.
    private func repeated(upgrade: PostgresUpgrade, to: Int) -> RequestDecision {
        guard upgrade.to == to, !upgrade.isRollingBack else {
            return .refuse(
                .refusal(
                    "no_operation_in_progress", "the upgrade to PostgreSQL \(upgrade.to) is in phase \(upgrade.phase.rawValue)",
                    "see `pgbastion postgres upgrade-status`"))
        }
        return .reply(ClusterReply(alreadySo: true, operationID: upgrade.id, summary: "the upgrade to PostgreSQL \(to) has begun"))
    }

    private func reviewCluster(upgrade: PostgresUpgrade, server: ServerFacts, review: inout ChangeReview) {
        let isIdle: Bool = state.operation == nil && state.hold == nil && state.paused == nil && !state.directives.contains(where: \.isOpen)
        review.ask("no_operation_in_progress", isIdle, or: "an operation, a pause or a restart hold is active", "see `pgbastion status`")
        let objections: [String] = upgrade.participants.dropFirst().compactMap { node in
            objection(toReplica: node, upgrade: upgrade, primary: server).map { "\"\(node)\" \($0)" }
        }
        review.ask("replica.caught_up", objections.isEmpty, or: objections.joined(separator: "; "), "see `pgbastion status`")
        let checksums: Set<Bool> = Set(upgrade.participants.compactMap { observed.fresh($0)?.facts?.control?.hasChecksums })
        review.ask(
            "upgrade.checksums", checksums.count <= 1, or: "data checksums are enabled on some nodes only",
            "run pg_checksums on the others")
        review.ask(
            "no_long_transaction", server.longestTransactionSeconds ?? 0 <= Self.maxTransactionSeconds,
            or: "a transaction has run for more than \(Int(Self.maxTransactionSeconds)) s", "see pg_stat_activity")
        review.ask("no_base_backup", !server.isBaseBackupRunning, or: "a base backup is running", "wait until it has ended")
        // The node has answered this before its rehearsal, which can take minutes.
        if !metadata.rehearses, let names = UnloggedStop.relations(state: state, primary: observed.fresh(upgrade.primary)) {
            let id: String = Self.unloggedCheck
            review.ask(
                id, .refusal(id, "unlogged relations would be emptied: \(names)", "run \(UnloggedData.declaration)", overridable: true))
        }
        let confirming: [NodeRecord] = state.dataNodes.filter { (node: NodeRecord) -> Bool in
            upgrade.replicas.contains(node.name) && state.mayBeSynchronous(node, under: upgrade.primary)
        }
        review.ask(
            "upgrade.synchronous", state.synchronous.mode != .strict || confirming.count >= state.synchronous.wanted,
            or: "too few replicas that may be synchronous would be left for synchronous mode strict",
            "add a replica, name another one with `--keep NODE`, or use `--keep-none`")
        reviewSlots(server: server, review: &review)
    }

    /// The new primary creates the members' slots and the permanent physical ones again, but those cannot continue where they were.
    private func reviewSlots(server: ServerFacts, review: inout ChangeReview) {
        let members: Set<String> = Set(state.dataNodes.map(\.name.slotName))
        let others: [SlotFacts] = server.slots.filter { $0.isTemporary != true && !members.contains($0.name) }
        let lost: [String] = others.filter { $0.isPhysical || !Self.keepsLogicalSlots(server: server) }.map(\.name)
        let behind: [String] = Self.slotsBehind(server: server)
        let messages: [String] = [
            lost.isEmpty ? nil : "the consumers of these replication slots must be set up again: \(lost.joined(separator: ", "))",
            behind.isEmpty
                ? nil
                : "these logical slots have no consumer, and are lost if they have changes pending: \(behind.joined(separator: ", "))",
        ].compactMap(\.self)
        let refusal: BastionError = .refusal(
            "upgrade.slots", messages.joined(separator: "; "), "let them catch up first", overridable: true)
        review.ask("upgrade.slots", messages.isEmpty ? nil : refusal)
    }

    /// Source: PostgreSQL manual, "Upgrade": from version 17 on, `pg_upgrade` keeps the logical slots, if none has changes pending.
    private static func keepsLogicalSlots(server: ServerFacts) -> Bool {
        PostgresVersion(number: server.versionNumber).upgradeKeepsReplicationState
    }

    /// A shutdown waits for the consumers that are connected.
    private static func slotsBehind(server: ServerFacts) -> [String] {
        keepsLogicalSlots(server: server)
            ? server.slots.filter { !$0.isPhysical && !$0.isActive && $0.isTemporary != true }.map(\.name) : []
    }

    private func objection(toReplica node: NodeName, upgrade: PostgresUpgrade, primary: ServerFacts) -> String? {
        guard state.nodes[node]?.standing == .ready, let report = observed.fresh(node), report.isStreaming,
            report.facts?.unfinishedJob == nil, let server = report.facts?.server
        else { return "does not stream" }
        if let difference = report.facts?.readiness?.difference { return "is not ready: \(difference)" }
        if server.applyDelay != nil || server.isReplayPaused { return "delays its replay" }
        return (primary.flushLSN ?? .zero) - (server.replayedLSN ?? .zero) > Self.maxLagBytes ? "is more than 10 MiB behind" : nil
    }

    private func rollBack(discardsWrites: Bool, review: inout ChangeReview) -> RequestDecision {
        guard let upgrade = state.postgresUpgrade, upgrade.phase != .finalized else { return .refuse(Self.nothingOpen) }
        guard !upgrade.isRollingBack else {
            return .reply(ClusterReply(alreadySo: true, operationID: upgrade.id, summary: "the upgrade is being or was rolled back"))
        }
        let command: UpgradeCommand? = UpgradeCommand(
            rollingBack: upgrade, reason: "requested by \(actorAndReason)", report: { $0.flatMap(observed.fresh) })
        review.ask(
            "upgrade.way_back", command != nil,
            or: upgrade.retained.map { "\"\($0)\" does not report data of the old version" } ?? "no replica keeps the old version",
            "see `pgbastion status`; without that replica, restore a backup")
        if upgrade.wasPromoted, let name = upgrade.retained, let retained = state.nodes[name] {
            review.ask(
                "upgrade.way_back", !retained.drained, or: "\"\(name)\" is drained, so it cannot be promoted",
                "run `pgbastion node undrain \(name)`")
        }
        review.ask(
            "upgrade.no_new_writes", !upgrade.wasPromoted || discardsWrites,
            or: "PostgreSQL \(upgrade.to) may have accepted writes, which a rollback loses", "accept that with `--discard-writes`")
        review.steps =
            upgrade.wasPromoted
            ? [
                "stop PostgreSQL \(upgrade.to), and promote \(upgrade.retained?.rawValue ?? "the retained replica")",
                "quarantine the data of PostgreSQL \(upgrade.to) for 7 days, and clone those nodes",
                "note: every write since the upgrade is lost",
            ] : ["put the old data directories back, and continue with the old version; nothing is lost"]
        guard review.refusal == nil, let command else { return .refuse(review.refusal ?? Self.nothingOpen) }
        return propose(command, id: upgrade.id, summary: "the rollback has begun")
    }

    private func finalize(review: inout ChangeReview) -> RequestDecision {
        guard let upgrade = state.postgresUpgrade, !upgrade.isRollingBack else { return .refuse(Self.nothingOpen) }
        guard upgrade.phase != .finalized else { return alreadySo("the upgrade to PostgreSQL \(upgrade.to) is finalized") }
        review.ask(
            "one_primary", [.analyze, .upgraded].contains(upgrade.phase) && state.primary.map(observed.answers) == true,
            or: "no primary of PostgreSQL \(upgrade.to) serves now", "see `pgbastion postgres upgrade-status`")
        review.steps =
            ["delete the old data directories of the upgraded nodes"]
            + (upgrade.retained.map { ["quarantine the old data of \($0), and clone it"] } ?? [])
            + ["note: the upgrade cannot be rolled back afterward"]
        if let refusal = review.refusal { return .refuse(refusal) }
        return propose(
            .advance(id: upgrade.id, from: upgrade.phase, to: .finalized, detail: ""), id: nil,
            summary: "the upgrade to PostgreSQL \(upgrade.to) is finalized")
    }

    private static let nothingOpen: BastionError = .refusal(
        "upgrade.open", "no upgrade of PostgreSQL is under way or waits to be finalized", "see `pgbastion postgres upgrade-status`")

    private func mayBeRetained(node: NodeRecord) -> Bool { node.standing == .ready && !node.tags.nofailover && !node.drained }

    private func retentionSteps(of upgrade: PostgresUpgrade) -> [String] {
        guard let retained = upgrade.retained else { return ["note: no rollback is possible after the promotion"] }
        let isUnprotected: Bool = upgrade.mode != nil && upgrade.replicas.isEmpty
        return ["keep \(retained) stopped with the old version until `pgbastion postgres upgrade-finalize`"]
            + (isUnprotected ? ["note: the primary has no replica until then"] : [])
    }

    private func propose(_ command: UpgradeCommand, id: String?, summary: String) -> RequestDecision {
        .propose(
            .upgradePostgres(command), rules: ["AG27"],
            reply: ClusterReply(operationID: id, summary: summary, leader: observed.identity.name))
    }
}
