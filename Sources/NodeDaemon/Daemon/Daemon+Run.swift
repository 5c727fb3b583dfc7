import CLinux
import ClusterModel
import ConfigFiles
import Dispatch
import FailoverCore
import FoundationEssentials
import Glibc
import HTTPAPI
import LocalNode
import NodeCore
import Operations
import PostgresControl
import ProxyServer
import RaftCore
import RaftIO
import VirtualIP

/// Start, ready, stop.
extension Daemon {
    /// Runs until a signal or a fatal error.
    ///
    /// - Returns: The exit status of the process; nil if the Raft directory turned out to be an older copy (ST12).
    package func run(releasing startup: StartupLock) async throws(BastionError) -> Int32? {
        signals.listen()
        let renewals = certificates.changed
        try transport.start()
        try proxy.start()
        address?.start()
        access.start()
        driver.start()
        let watching = Task { await memberWatch.run() }
        defer { watching.cancel() }
        let watchdog = SystemdWatchdog(
            environment: ProcessInfo.processInfo.environment, silence: { [driver] in .milliseconds(driver.millisecondsSinceStep) })
        defer { watchdog?.stop() }
        guardLink?.start(onLease: proxy.supervisor.setLease)
        let observing = Task { () -> Void in await postgres?.observe(waitUntilEvaluated: { await self.driver.look { _ in } }) }
        let keeping = Task { await self.pruneQuarantine() }
        let certifying = [Task { await self.renewCertificates() }, Task { await self.followCertificates(renewals) }]
        let serving = Task { () -> BastionError? in
            do { try await self.api.run() } catch {
                return error as? BastionError ?? BastionError(.io, "the API ended", detail: "\(error)")
            }
            return nil
        }
        do throws(BastionError) { _ = try await api.waitUntilListening() } catch {
            await shutDown(observing, serving)
            throw error
        }
        startup.release()
        effects.log(
            NodeEvent(.info, "daemon.started", "pgbastion \(BuildInformation.version) runs", ["node": configuration.node.name.rawValue]))
        let joins = start.joins && !start.rejoins
        let ready = Task { await self.announceReady(joins: joins) }
        let join = start.joins ? JoinRequest(configuration, rejoins: start.rejoins, watch: memberWatch) : nil
        let joining = Task { () -> Void in
            guard await join?.run(self.transport, self.driver, self.effects) == true, joins else { return }
            ready.cancel()
            await self.announceReady(joins: false)
        }
        var outcome = await signals.wait { self.reload() }
        gateway.desk.enter(phase: .stopping)
        if case .fatal(let error) = outcome, error.code == .removed, await memberWatch.hasLaterMemberID() {
            outcome = .reverted(reason: "it has rejoined with another member ID since")
        }
        ready.cancel()
        joining.cancel()
        keeping.cancel()
        for task in certifying { task.cancel() }
        return try await finish(outcome, observing, serving)
    }

    /// P01: ready when this node knows a leader, or waits to be added; after 30 s in any case, so that `start` returns.
    ///
    /// - Parameter joins: It does not wait, it asks: then it is ready as a member.
    private func announceReady(joins: Bool) async {
        for _ in 0..<300 where !Task.isCancelled {
            if await driver.look({ $0.isSettled && (!joins || $0.state.cluster != nil) }) { break }
            do { try await Task.sleep(for: .milliseconds(100)) } catch { return }
        }
        gateway.desk.enter(phase: .ready)
        _ = pgb_notify("READY=1")
        effects.log(NodeEvent(.info, "daemon.ready", "ready"))
        // The start needs more memory than all that follows.
        do { try await Task.sleep(for: .seconds(30)) } catch { return }
        pgb_give_memory_back()
    }

    /// D49: directories that were replaced are kept for a while, not for ever.
    private func pruneQuarantine() async {
        guard let server = postgres?.server else { return }
        while !Task.isCancelled {
            do { try await Task.sleep(for: .seconds(15)) } catch { return }
            do throws(BastionError) {
                for path in try await server.pruneQuarantine() {
                    effects.log(NodeEvent(.warning, "postgres.old_data_removed", "old data was removed", ["path": path]))
                }
            } catch {
                effects.log(NodeEvent(.warning, "postgres.old_data_not_removed", error.message, ["detail": error.detail ?? ""]))
            }
        }
    }

    /// Proxy, API and PostgreSQL show a new certificate from the next connection on; those that are open go on.
    private func followCertificates(_ changes: AsyncStream<Void>) async {
        for await _ in changes {
            proxy.configure()
            do throws(BastionError) { try api.reloadCertificates(live.configuration.apiTLS) } catch {
                effects.log(NodeEvent(.error, "certificates.unusable", error.message, ["detail": error.detail ?? ""]))
            }
            do throws(BastionError) { try await postgres?.server.readCertificateAgain() } catch {
                effects.log(NodeEvent(.warning, "postgres.certificate_not_read", error.message, ["detail": error.detail ?? ""]))
            }
        }
    }

    private func renewCertificates() async {
        while !Task.isCancelled {
            let leads = await driver.look { $0.leaderMember?.isSelf == true }
            if let offer = certificates.check(leads: leads) { driver.submit(.authorityOffered(offer)) }
            do { try await Task.sleep(for: .seconds(3600)) } catch { return }
        }
    }

    private func reload() {
        do throws(BastionError) {
            let outcome = try live.reload(configurationPath, driver, logs)
            effects.log(
                NodeEvent(
                    .info, "daemon.reloaded", "configuration reloaded",
                    ["applied": outcome.applied.joined(separator: ","), "needs_restart": outcome.needsRestart.joined(separator: ",")]))
        } catch {
            effects.log(NodeEvent(.error, "daemon.reload_failed", error.message, ["detail": error.detail ?? ""]))
        }
    }

    /// PR6: a stop asks the core first, which takes a restart hold or hands leadership over; at most 7 s.
    private func finish(_ outcome: DaemonSignals.Outcome, _ observing: Task<Void, Never>, _ serving: Task<BastionError?, Never>)
        async
        throws(BastionError) -> Int32?
    {
        if case .reverted = outcome {} else { _ = pgb_notify("STOPPING=1") }
        switch outcome {
        case .reverted(let reason):
            effects.log(NodeEvent(.error, "raft.reverted", "this node was reverted to an older snapshot: \(reason)", ["rule": "ST12"]))
            await shutDown(observing, serving)
            try GenerationFile(path: configuration.node.generationFile).noteReverted(store.identity)
            return nil
        case .fatal(let error):
            effects.log(NodeEvent(.error, "daemon.fatal", error.message, ["detail": error.detail ?? ""]))
            await shutDown(observing, serving)
            return error.code.exitStatus
        case .stop:
            let status = await stop(.stop, observing, serving)
            do throws(BastionError) { try MembershipFiles(configuration: configuration).save(action: .stopped) } catch {
                effects.log(NodeEvent(.warning, "membership.not_saved", error.message, ["detail": error.detail ?? ""]))
            }
            return status
        case .machineStops: return await stop(.machineStops, atMost: .seconds(1800), observing, serving)
        case .restart(let milliseconds): return await stop(.restart(holdMilliseconds: milliseconds), observing, serving)
        }
    }

    private func stop(
        _ order: NodeInput, atMost limit: Duration = .seconds(7), _ observing: Task<Void, Never>, _ serving: Task<BastionError?, Never>
    ) async -> Int32 {
        driver.submit(order)
        await effects.waitForMayStop(atMost: limit)
        let departure: ProxySupervisor.Departure = if case .machineStops = order { .endSessions } else { .keepPorts }
        await shutDown(observing, serving, departure: departure)
        return 0
    }

    private func shutDown(
        _ observing: Task<Void, Never>, _ serving: Task<BastionError?, Never>, departure: ProxySupervisor.Departure = .endSessions
    ) async {
        address?.stop()
        await api.stop()
        _ = await serving.value
        observing.cancel()
        proxy.supervisor.stop(departure)
        access.stop()
        driver.stop()
        await transport.stop()
        guardLink?.stop()
        storage.close()
        do throws(BastionError) { try GenerationFile(path: configuration.node.generationFile).noteStop(store) } catch {
            effects.log(NodeEvent(.warning, "generation.not_saved", error.message, ["detail": error.detail ?? ""]))
        }
        health.save()
        await hooks.stop()
    }
}
