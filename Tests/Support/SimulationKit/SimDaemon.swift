import ClusterModel
import FailoverCore
import NodeCore
import RaftCore

/// The daemon's shell around `BastionNode`: what `NodeDriver` and its links do, over the simulated machine.
package final class SimDaemon {
    unowned let machine: SimMachine
    private var sim: Simulation { machine.sim }
    package let process = SimProcess()
    package private(set) var node: BastionNode?
    package private(set) var route = RoutingTable()
    package private(set) var stepCount = 0
    /// Every program of the operator that was to run, over all lives.
    package private(set) var hooks: [HookCall] = []
    /// The tokens for which `before_promotion` has succeeded.
    private var grantedTokens: Set<FencingToken> = []
    private var replies: [UInt64: (Result<ClusterReply, BastionError>) -> Void] = [:]
    private var nextRequest: UInt64 = 0
    private var observeInterval = seconds(1)
    private var observation = 0
    private var workerBusyUntil: Int64 = 0
    private var isStarting = false
    private var isRemoved = false
    private var progress: Progress?
    private var isStopping = false
    /// The guard as this daemon knows it.
    private var guardStatus: GuardStatus?
    private var unansweredPings = 0
    private var isWatching = false
    private var fenceWatch: FenceWatch = FenceWatch()
    private var alarm: (at: ClockStamp, number: Int)?
    private var alarms = 0
    /// Dies with the daemon: a connection to the guard.
    private(set) var isConnected = false
    private var wireFreeAt: Int64 = 0

    init(_ machine: SimMachine) { self.machine = machine }

    // MARK: Life

    func start(after delay: Int64) {
        let lives = process.life
        sim.after(delay) { [self] in
            guard machine.isUp, !process.isAlive, process.life == lives, !isRemoved else { return }
            begin()
        }
    }

    private func begin() {
        process.begin()
        isStopping = false
        var identity = NodeIdentity(
            name: machine.name, memberID: machine.memberID, daemon: DaemonIncarnation(rawValue: sim.random.wide()),
            host: machine.name.rawValue, raftPort: 7400, postgresPort: 5432, kind: machine.kind, clusterName: "simulated",
            clusterID: machine.isBootstrap ? machine.cluster : nil, mayInitialise: machine.isBootstrap, version: "1")
        let founds: Bool = machine.isBootstrap && machine.disk.durable.snapshot == nil && machine.disk.durable.entries.count <= 1
        identity.programLevel = founds ? sim.plan.foundingLevel ?? machine.programLevel : machine.programLevel
        do {
            node = try BastionNode(
                identity: identity, durable: machine.disk.durable, settings: sim.plan.settings(of: machine.index),
                pledgedBallot: machine.disk.pledge, seed: sim.random.number(), now: machine.stamp, progress: machine.disk.progress)
        } catch {
            return sim.violate("RA14", "\(machine.name) cannot read its own log: \(error)")
        }
        sim.tell("\(machine.name) daemon starts")
        // No Raft directory is reverted here, so no member may know more of this one than it has.
        let known = sim.machines.compactMap { $0.disk.progress.logIndexes[machine.memberID] }.max() ?? 0
        if known > node?.raft.lastIndex.rawValue ?? 0 { sim.violate("ST12", "\(machine.name) would be taken for an older copy") }
        sim.checks.raft.started(machine.index, node)
        if let node { sim.checks.messages.started(machine, node.raft) }
        (route, guardStatus, replies, isStarting, isConnected) = (RoutingTable(), nil, [:], false, false)
        (observeInterval, workerBusyUntil, progress) = (seconds(1), 0, nil)
        (alarm, isWatching, fenceWatch) = (nil, false, FenceWatch())
        sim.after(sim.random.time(0...50), on: process) { [self] in feed(.tick) }
        if machine.kind == .data {
            connectGuard()
            observe()
        }
        if sim.plan.settings.virtualAddress != nil { machine.address.daemonStarted() }
    }

    /// - Parameter losing: Power is lost; else what was written survives in the kernel's memory.
    func end(losing: Bool) {
        guard process.isAlive else { return }
        sim.tell("\(machine.name) daemon ends")
        process.end()
        let written = machine.disk.waitingCount
        machine.disk.lose(keeping: losing ? sim.random.int(0...written) : written)
        node = nil
        isConnected = false
        route = RoutingTable()
        sim.after(0, on: machine.guardian.process) { [self] in machine.guardian.feed(.daemonDisconnected) }
        machine.client.proxyDied()
        machine.postgres.daemonDied()
    }

    package func kill() {
        end(losing: false)
        start(after: sim.random.time(100...1500))
    }

    func forgetRemoval() { isRemoved = false }

    private func run(_ hook: HookCall) {
        hooks.append(hook)
        guard let token = hook.token else { return }
        let refuses =
            sim.plan.refusing.contains(machine.index) || (sim.faults?.isActive == true && sim.random.chance(sim.plan.hookRefusalRate))
        sim.after(sim.random.time(sim.plan.hookTime), on: process) { [self] in
            if refuses { sim.mark("hook refused") } else { grantedTokens.insert(token) }
            feed(.hookAnswered(token, refusal: refuses ? "the program refuses" : nil))
        }
    }

    // MARK: Inputs

    /// As `NodeDriver` does: one that rings too early looks again. A busy machine may be late.
    private func setAlarm() {
        guard let wanted = look({ $0.wakeAt }) else { return }
        if let alarm, alarm.at.raw <= wanted.raw { return }
        alarms += 1
        let number = alarms
        alarm = (wanted, number)
        let delay = machine.clock.delay(until: wanted, now: sim.now) + sim.random.time(0.1...5)
        sim.after(delay, on: process) { [self] in
            guard alarm?.number == number else { return }
            alarm = nil
            if machine.stamp.raw >= (look { $0.wakeAt } ?? wanted).raw { feed(.tick) } else { setAlarm() }
        }
    }

    func feed(_ input: NodeInput) {
        let wallTime = sim.wallTime + machine.wallClockStep
        guard process.isAlive, let effects = node?.step(input, now: machine.stamp, wallTime: wallTime) else { return }
        stepCount += 1
        sim.note(UInt64(machine.index) << 32 | UInt64(effects.count))
        sim.note(UInt64(sim.now))
        observeProgress()
        if case .message(_, let message) = input { sim.checks.messages.received(message, on: machine, effects: effects) }
        for effect in effects { perform(effect) }
        setAlarm()
    }

    /// The checkers get a copy of the node, so they look only when something they judge has changed.
    private func observeProgress() {
        let seen = look {
            let now = Progress(term: $0.raft.term, role: $0.raft.role, last: $0.raft.lastIndex, applied: $0.raft.appliedIndex)
            return (now, $0.raft.commitIndex.rawValue)
        }
        guard let (now, commit) = seen else { return }
        sim.note(now.term.rawValue << 40 | commit)
        guard now != progress else { return }
        progress = now
        if let node { sim.checks.observe(machine, node, sim) }
    }

    /// In place: whoever reads `node` copies it, which costs more than a step.
    package func look<Value>(_ read: (inout BastionNode) -> Value) -> Value? { node?.shown(to: read) }

    private struct Progress: Equatable {
        var term: Term
        var role: RaftRole
        var last: LogIndex
        var applied: LogIndex
    }

    package func request(
        _ request: ClusterRequest, peer: PeerIdentity? = nil, overrides: [String] = [], rehearses: Bool = false, run: String? = nil,
        _ done: @escaping (Result<ClusterReply, BastionError>) -> Void
    ) {
        nextRequest += 1
        replies[nextRequest] = done
        guard let id = RequestID("request-\(machine.name)-\(process.life)-\(nextRequest)") else { return }
        var metadata = RequestMetadata(requestID: id, actor: "operator", overrides: overrides, runID: run)
        metadata.rehearses = rehearses
        feed(.request(id: nextRequest, request, metadata, peer: peer))
    }

    package func stop() {
        isStopping = true
        feed(.stop)
    }

    /// The machine is about to go down; the daemon hears of it first.
    package func machineStops() {
        isStopping = true
        feed(.machineStops)
    }

    /// It runs, and was not asked to stop.
    var isAtWork: Bool { process.isAlive && !process.isFrozen && !isStopping }

    package func startAgain() { start(after: milliseconds(50)) }

    // MARK: Effects

    private func perform(_ effect: NodeEffect) {
        switch effect {
        case .persist(let batch): persist(batch)
        case .send(let to, let message, _): sim.send(message, from: machine, to: to)
        case .act(let id, let action): act(id, action)
        case .startStandby: startServer(inPlace: nil)
        case .startInPlace(let token): startServer(inPlace: token)
        case .adopt(let role):
            guard let pid = machine.postgres.stranger?.pid else { return }
            order(.adopt(AdoptionRequest(role: role, pid: pid, program: "postgres", dataDirectory: "data", port: 5432)))
        case .orderGuard(let order):
            if case .promote(let token) = order, sim.plan.settings.policy.asksBeforePromotion, !grantedTokens.contains(token),
                look({ $0.state.operation?.kind }) != .bootstrap
            {
                sim.violate("SE10", "\(machine.name) promotes without the consent of its hook")
            }
            self.order(order)
        case .persistPledge(let ballot):
            let delay = machine.disk.finish(now: sim.now, duration: sim.random.time(sim.plan.fsync)) - sim.now
            sim.after(delay, on: process) { [self] in
                machine.disk.savePledge(ballot)
                feed(.pledgePersisted(ballot))
            }
        case .observeEvery(let interval):
            let hurries = interval.inNanoseconds < observeInterval
            observeInterval = interval.inNanoseconds
            if hurries, machine.kind == .data { observe() }
        case .peers:
            guard sim.plan.encrypts else { return }
            let offer = AuthorityOffer(certificate: "certificate", key: Secret("key"), replaces: nil)
            sim.after(0, on: process) { [self] in feed(.authorityOffered(offer)) }
        case .encodeState(let state, let index):
            sim.after(sim.random.time(1...50), on: process) { [self] in
                do { feed(.stateEncoded(index: index, try StateCodec.encode(state))) } catch { feed(.stateEncoded(index: index, nil)) }
            }
        case .saveSnapshot(let snapshot, _):
            let delay = machine.disk.finish(now: sim.now, duration: sim.random.time(5...50)) - sim.now
            sim.after(delay, on: process) { [self] in machine.disk.save(snapshot) }
        case .reply(let id, let result):
            sim.tell("\(machine.name) answers: \(result)")
            replies.removeValue(forKey: id)?(result)
        // The simulator compares whole states (CH5).
        case .readConfirmed, .measured, .digest, .authority, .access, .primaryDependencies, .archiveNews: break
        case .persistProgress(let progress): machine.disk.progress = progress
        case .hook(let call): run(call)
        case .archive(let snapshot): sim.restore?.archived(snapshot)
        case .virtualAddress(let order): machine.address.obey(order)
        case .route(let table):
            route = table
            sim.checks.proxies.routed(machine, to: table.primary?.node, sim)
            machine.client.routeChanged(table)
        case .log(let event):
            sim.tell(
                "\(machine.name) \(event.level.rawValue) \(event.name): \(event.message) \(event.fields.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }.joined(separator: " "))"
            )
        case .mayStop(let why):
            sim.tell("\(machine.name) may stop: \(why)")
            machine.address.daemonStopped()
            end(losing: false)
        case .halt(let code, let why):
            sim.tell("\(machine.name) halts: \(why)")
            if code == .removed { isRemoved = true } else { sim.violate("halt", "\(machine.name): \(why)") }
            end(losing: false)
        }
    }

    private func persist(_ batch: PersistBatch) {
        // An earlier effect of this step may have ended the daemon. Its batch would block those of the next one, which counts from 1.
        if process.isAlive { machine.disk.write(batch) }
        let delay = machine.disk.finish(now: sim.now, duration: sim.random.time(sim.plan.fsync)) - sim.now
        sim.after(delay, on: process) { [self] in
            machine.disk.persisted(through: batch.number)
            feed(.persisted(through: batch.number))
        }
    }

    // MARK: PostgreSQL

    private func act(_ id: UInt64, _ action: PostgresAction) {
        if action == .awaitPromotion { return awaitPromotion(id, until: sim.now + seconds(1)) }
        if case .applySettings(let settings) = action, let upstream = settings.upstream {
            sim.checks.messages.follows(machine, upstream: upstream.node)
        }
        let start = max(sim.now, workerBusyUntil)
        let duration = machine.postgres.duration(of: action)
        workerBusyUntil = start + duration
        sim.after(start - sim.now, on: process) { [self] in
            machine.postgres.begin(action, duration: duration)
        }
        sim.after(start + duration - sim.now, on: process) { [self] in
            let outcome = machine.postgres.finish(action)
            if case .failed(let error) = outcome { sim.tell("\(machine.name) \(action.name) failed: \(error.message)") }
            // The core sees the world after the action before it hears that the action ended.
            feed(.observed(machine.postgres.facts))
            feed(.effectFinished(id: id, outcome))
        }
    }

    /// Beside the other actions, and told a moment after it happened.
    private func awaitPromotion(_ id: UInt64, until end: Int64) {
        sim.after(sim.random.time(1...5), on: process) { [self] in
            guard machine.postgres.isWritable || sim.now >= end else { return awaitPromotion(id, until: end) }
            feed(.observed(machine.postgres.facts))
            feed(.effectFinished(id: id, .done))
        }
    }

    private func observe() {
        observation += 1
        let current = observation
        sim.after(sim.random.time(1...6), on: process) { [self] in
            guard current == observation else { return }
            feed(.observed(machine.postgres.facts))
            guard current == observation else { return }
            sim.after(observeInterval, on: process) { [self] in if current == observation { observe() } }
        }
    }

    private func startServer(inPlace token: FencingToken?) {
        guard !isStarting else { return }
        isStarting = true
        sim.after(sim.random.time(5...30), on: process) { [self] in
            isStarting = false
            order(token.map { .startInPlace(SimGuard.specification, token: $0) } ?? .startStandby(SimGuard.specification))
        }
    }

    // MARK: Guard

    private func order(_ order: GuardOrder) {
        guard isConnected else { return }
        wireFreeAt = max(wireFreeAt, sim.now + sim.random.time(0.05...0.3))
        sim.after(wireFreeAt - sim.now, on: machine.guardian.process) { [self] in machine.guardian.obey(order) }
    }

    private func connectGuard() {
        guard !isConnected else { return }
        if !machine.guardian.process.isAlive { machine.guardian.start() }
        let life = process.life
        sim.after(sim.random.time(5...40), on: machine.guardian.process) { [self] in
            guard process.isAlive, process.life == life else { return }
            let status = machine.guardian.welcome(daemon: life)
            machine.guardian.toDaemon { [self] in
                isConnected = true
                reported(.status(status))
            }
        }
        // Nobody answered: the guard is frozen; it is killed with its server.
        let guardLife = machine.guardian.process.life
        sim.after(seconds(1), on: process) { [self] in
            if !isConnected, machine.guardian.process.life == guardLife { takeOver() }
        }
    }

    func reported(_ report: GuardReport) {
        unansweredPings = 0
        let before = guardStatus
        guardStatus = report.status
        feed(.guardReported(report))
        watchLater()
        if let delay = fenceWatch.record(status: report.status, now: machine.stamp) { checkFence(after: delay) }
        if before?.postmasterPID != guardStatus?.postmasterPID || before?.state != guardStatus?.state { observe() }
    }

    /// The kernel closed the connection: the guard died.
    func guardDied() {
        guard isConnected else { return }
        isConnected = false
        guardStatus = nil
        feed(.guardLost)
        sim.after(sim.random.time(20...60), on: process) { [self] in
            machine.postgres.sweep(kill: true)
            sim.after(milliseconds(20), on: process) { [self] in connectGuard() }
        }
    }

    private func watchLater() {
        guard !isWatching, let status = guardStatus, status.token != nil, let deadline = status.deadline else { return }
        isWatching = true
        let first = deadline.since(machine.stamp).inNanoseconds - milliseconds(1200)
        sim.after(max(first, milliseconds(100)), on: process) { [self] in
            isWatching = false
            watchGuard()
            watchLater()
        }
    }

    /// As `GuardLink` does: a guard is asked when renewals have stopped.
    private func watchGuard() {
        guard isConnected, let status = guardStatus, status.token != nil, let deadline = status.deadline,
            deadline.since(machine.stamp) <= .milliseconds(1200)
        else { return }
        order(.ping)
        // Counted in own pings: a daemon that was frozen itself has read no answers yet.
        unansweredPings += 1
        guard unansweredPings > 3 else { return }
        guard machine.stamp.raw >= (status.fenceAt ?? deadline).raw else { return }
        takeOver()
    }

    private func checkFence(after delay: Duration) {
        sim.after(delay.inNanoseconds, on: process) { [self] in
            switch fenceWatch.check(status: guardStatus) {
            case .ping(let next):
                order(.ping)
                checkFence(after: next)
            case .takeOver: takeOver()
            case .done: break
            }
        }
    }

    private func takeOver() {
        sim.tell("\(machine.name) kills its silent guard")
        machine.guardian.kill(tellingDaemon: false)
        machine.postgres.sweep(kill: true)
        isConnected = false
        guardStatus = nil
        feed(.guardLost)
        sim.after(milliseconds(50), on: process) { [self] in connectGuard() }
    }
}

extension Simulation {
    /// Messages go through the shipped codec when the plan says so.
    func send(_ message: PeerMessage, from: SimMachine, to member: MemberID) {
        checks.messages.sent(message, by: from)
        guard let target = machine(member) else { return }
        let sender = from.memberID
        var carried = message
        if plan.usesCodec {
            do { carried = try PeerMessage(bytes: try message.encoded()) } catch {
                return violate("codec", "a message does not survive its own encoding: \(error)")
            }
            if carried != message { violate("codec", "a message is changed by its own encoding: \(message)") }
        }
        for delay in network.arrivals(from.index, target.index) {
            after(delay) { [self] in
                // RA19: a handshake with another cluster is refused.
                guard network.isOpen(from.index, target.index), target.memberID == member, from.cluster == target.cluster,
                    !target.isSuspended
                else { return }
                target.daemon.process.receive(life: target.daemon.process.life) {
                    target.daemon.feed(.message(from: sender, carried))
                }
            }
        }
    }
}

extension BastionNode {
    fileprivate mutating func shown<Value>(to read: (inout BastionNode) -> Value) -> Value { read(&self) }
}
