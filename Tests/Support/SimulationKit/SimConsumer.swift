import ClusterModel
import FailoverCore
import NodeCore

/// A subscription that reads a logical slot through one node's proxy, and checks AG26: it misses no acknowledged row without an error or
/// a warning, and never decodes with catalog rows that were vacuumed.
///
/// It keeps its own position, as a subscription does, so it can be ahead of a promoted replica.
final class SimConsumer {
    static let slotName = "orders"

    private unowned let sim: Simulation
    private unowned let proxy: SimMachine
    private var random: SimRandom
    private var session: (postgres: SimPostgres, server: SimServer)?
    /// How many of the session's WAL records have been decoded or skipped.
    private var cursor = 0
    private var position: UInt64 = 0
    private var received: Set<UInt64> = []
    /// With the node that did not send them.
    private var skipped: [UInt64: NodeName] = [:]
    private var hasSubscribed = false
    /// Until then it reads nothing, and falls behind.
    var pausedUntil: Int64 = 0

    init(_ sim: Simulation, through proxy: SimMachine) {
        self.sim = sim
        self.proxy = proxy
        random = SimRandom(seed: sim.plan.seed ^ 0xCDC)
        poll()
    }

    /// Its row in `pg_stat_replication`.
    func statistics(on server: SimServer) -> StreamingReplica? {
        guard session?.server === server else { return nil }
        var row = StreamingReplica(applicationName: SimConsumer.slotName, state: "streaming", syncState: "async")
        row.flushLSN = LSN(position)
        return row
    }

    /// Whether it reads from the present primary, and has nearly everything.
    var isCaughtUp: Bool {
        guard let session, session.postgres === sim.primary?.postgres else { return false }
        return session.postgres.files.flushed - cursor < 50
    }

    /// At the end of a run, when every outcome is known.
    func judge() {
        guard let row = skipped.keys.filter(sim.checks.commits.wasAcknowledged).min(), let node = skipped[row] else { return }
        sim.violate("AG26", "the consumer silently skipped row \(row), which \(node) has and a client saw committed")
    }

    private func poll() {
        sim.after(random.time(40...160)) { [self] in poll() }
        guard sim.now >= pausedUntil, proxy.daemon.process.isAlive, !proxy.daemon.process.isFrozen,
            let postgres = sim.machine(proxy.daemon.route.primary?.node)?.postgres, let server = postgres.server, server.acceptsWrites,
            sim.network.isConnected(proxy.index, postgres.machine.index)
        else { return }
        if session?.server !== server { connect(to: postgres, server) }
        read(from: postgres)
    }

    private func connect(to postgres: SimPostgres, _ server: SimServer) {
        session = (postgres, server)
        cursor = 0
        guard hasSubscribed, let slot = postgres.files.slots[SimConsumer.slotName] else {
            if hasSubscribed { sim.mark("slot lost") }
            return resynchronize(with: postgres)
        }
        sim.tell("the consumer at \(LSN(position)) connects to \(postgres.machine.name), whose slot is at \(LSN(slot.confirmed))")
        if postgres.files.timeline > 1 { sim.mark("slot survived") }
        if position > postgres.files.history.last?.switchPoint.rawValue ?? .max { sim.mark("consumer beyond fork") }
        if let horizon = postgres.files.records.lazy.map(\.vacuumHorizon).max(), horizon > slot.catalogXmin {
            sim.violate("AG26", "the slot on \(postgres.machine.name) needs catalog rows from \(slot.catalogXmin), vacuumed to \(horizon)")
        }
        position = max(position, slot.confirmed)
    }

    /// A new slot and a copy of the tables.
    private func resynchronize(with postgres: SimPostgres) {
        sim.tell("the consumer subscribes on \(postgres.machine.name)")
        postgres.makeSlot(SimConsumer.slotName)
        hasSubscribed = true
        position = postgres.files.flushedEnd
        received.formUnion(postgres.files.records[..<postgres.files.flushed].compactMap(\.row))
    }

    private func read(from postgres: SimPostgres) {
        let end = max(cursor, postgres.files.flushed - (sim.faults?.isActive == true ? sim.plan.consumerLag : 0))
        let records = postgres.files.records[cursor..<end]
        cursor = end
        var missed: [UInt64] = []
        for record in records {
            guard let row = record.row else { continue }
            if record.end > position { received.insert(row) } else if !received.contains(row) { missed.append(row) }
        }
        position = max(position, records.last?.end ?? 0)
        postgres.logicalSlots.advance(SimConsumer.slotName, to: position)
        guard !missed.isEmpty else { return }
        sim.tell("the consumer skips \(missed.count) rows on \(postgres.machine.name)")
        guard !isWarned(by: postgres.machine) else { return sim.mark("consumer warned") }
        for row in missed { skipped[row] = postgres.machine.name }
    }

    private func isWarned(by machine: SimMachine) -> Bool {
        let view = machine.daemon.look { $0.view(now: machine.stamp, wallTime: 0) }
        return view?.nodes.first { $0.name == machine.name }?.job.obstacle?.hasSuffix("resynchronize the subscribed data") == true
    }
}
