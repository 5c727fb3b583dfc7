import ClusterModel
import FailoverCore

/// A fault that ends by itself and leaves no other node better off. Any failover, restart or degradation that it causes is needless.
package struct SimDisturbance: Sendable {
    package enum Kind: String, Sendable, CaseIterable {
        case allLinks, primaryLink, allDisks, primaryDisk, allProcesses, allServers, allMachines, otherMachines
    }

    package var kind: Kind
    /// `primaryLink` is cut short to what the lease covers.
    package var duration: Int64

    package init(kind: Kind, duration: Int64) {
        self.kind = kind
        self.duration = duration
    }

    init(kind: Kind, _ random: inout SimRandom) {
        let longest: Double =
            switch kind {
            case .primaryLink: 6000
            case .primaryDisk: 9000
            default: random.chance(0.2) ? 35_000 : 12_000
            }
        self.init(kind: kind, duration: random.time(500...longest))
    }

    /// CH18: disturbs a healthy cluster, and runs it until it is healthy again.
    package func run(in sim: Simulation) {
        guard let primary = sim.primary, let before = sim.leaderState else { return }
        let (weather, postmaster) = (sim.network.weather, primary.postgres.processID)
        sim.network.weather = SimNetwork.Weather()
        defer { sim.network.weather = weather }
        // Renewals that the weather has delayed arrive first, and the disturbance meets the timers at any phase.
        sim.run(for: seconds(1) + sim.random.time(0...1000))
        guard sim.complaint == nil, sim.checks.newestState.lastToken == before.lastToken else { return }
        sim.tell("disturbance \(kind.rawValue) for \(duration / 1_000_000) ms")
        sim.mark("disturbance")
        let lease = before.leases.durationMilliseconds
        // A renewal may be a sixth of the lease old, and the next one takes a heartbeat and a request.
        let length = kind == .primaryLink ? min(duration, milliseconds(Double(lease) * 0.86 - 550)) : duration
        begin(in: sim, primary: primary, length: length)
        let settledAt = sim.now + length + milliseconds(Double(lease) * 1.5)
        let isOver = sim.run(atMost: length + SimRun.recoveryLimit) {
            let state = sim.checks.newestState
            if state.operation != nil || state.primary?.phase != .serving {
                sim.violate("CH18", "needless failover after \(kind.rawValue): \(state.operation?.detail ?? "the lease was released")")
            } else if primary.postgres.processID != postmaster {
                sim.violate("CH18", "needless restart after \(kind.rawValue): \(primary.guardian.core?.status.fenceReason ?? "")")
            } else if state.synchronous.degraded, !before.synchronous.degraded, kind != .otherMachines {
                sim.violate("CH18", "commits needlessly stopped waiting for replicas after \(kind.rawValue)")
            }
            return sim.now >= settledAt && sim.complaint == nil
        }
        if !isOver { sim.violate("CH13", "after \(kind.rawValue): \(sim.complaint ?? "")") }
    }

    private func begin(in sim: Simulation, primary: SimMachine, length: Int64) {
        func end(within spread: Double = 5, _ action: @escaping () -> Void) { sim.after(length + sim.random.time(0...spread), action) }
        switch kind {
        case .allLinks, .primaryLink:
            for machine in kind == .allLinks ? sim.machines : [primary] { sim.network.isolate(machine.index) }
            end { sim.network.healAll() }
        case .allDisks, .primaryDisk:
            for machine in kind == .allDisks ? sim.machines : [primary] { machine.stallDisks(for: length + sim.random.time(0...200)) }
        case .allProcesses, .allServers:
            for machine in sim.machines {
                machine.postgres.freeze()
                end { machine.postgres.thaw() }
                for process in kind == .allProcesses ? [machine.guardian.process, machine.daemon.process] : [] {
                    process.freeze()
                    end { process.thaw() }
                }
            }
        case .allMachines:
            for machine in sim.machines {
                machine.suspend()
                end(within: 200) { machine.resume() }
            }
        case .otherMachines:
            for machine in sim.machines where machine !== primary {
                machine.crash()
                end(within: 3000) { machine.boot() }
            }
        }
    }
}
