import ClusterModel
import FailoverCore
import Testing

@Suite struct GuardCoreSuspensionTests {
    /// A primary with three backends whose lease has just expired.
    private func suspended(_ start: CoreBench = .primary(), unstoppable: Int = 0) -> CoreBench {
        var bench = start
        (bench.backends, bench.running, bench.unstoppable) = (3, 3, unstoppable)
        bench.feed(.useSuspension(timeout: .seconds(60)))
        bench.advance(.milliseconds(2600))
        return bench
    }

    private func expectKilledWithoutRunning(_ bench: inout CoreBench, sourceLocation: SourceLocation = #_sourceLocation) {
        bench.advance(.milliseconds(100))
        #expect(bench.status.state == .fenced && !bench.status.isSuspended, sourceLocation: sourceLocation)
        #expect(!bench.effects.contains(.resumeProcesses), sourceLocation: sourceLocation)
        #expect(!bench.signals.contains(.immediate) && !bench.signals.contains(.fastStop), sourceLocation: sourceLocation)
        #expect(bench.arm(1) == "GU4", sourceLocation: sourceLocation)
    }

    @Test func `LE13: the server is suspended a stop budget before the deadline, the postmaster first`() throws {
        let bench = suspended()
        let suspension = try #require(bench.status.suspension)
        #expect(suspension.isConfirmed && bench.running == 0 && bench.hasPostmaster)
        #expect(try #require(bench.status.deadline).since(suspension.since) == .milliseconds(500))
        #expect(bench.status.state == .primary && bench.status.mayBeWritable && !bench.status.allProcessesGone)
        let pass = try #require(bench.effects.firstIndex(of: .suspendProcesses))
        #expect(bench.effects[pass - 1] == .signalPostmaster(.stop))
    }

    @Test func `LE14: a grant for the same token resumes it, any number of times`() {
        var bench = suspended()
        for _ in 0..<3 {
            bench.advance(.seconds(50))
            #expect(bench.status.isSuspended && bench.arm(1) == nil)
            #expect(!bench.status.isSuspended && bench.running == 3)
            #expect(bench.status.lastResumption == GuardResumption(at: bench.now, suspendedMilliseconds: 50_100))
            bench.advance(.milliseconds(2600))
        }
        #expect(!bench.signals.contains(.kill))
    }

    @Test(arguments: [(2001, false), (2000, true), (9000, false)])
    func `LE14: a late grant resumes it only with two stop budgets left`(age: Int64, resumes: Bool) {
        var bench = suspended()
        bench.advance(.seconds(10))
        bench.arm(1, stampedAgo: .milliseconds(age))
        #expect(bench.status.isSuspended != resumes && bench.status.state == .primary)
    }

    @Test(arguments: ["token", "fence", "stop", "terminate", "timeout", "old daemon", "no daemon", "other cluster", "crash"])
    func `LE15: it is killed without running again`(cause: String) {
        var start = CoreBench.primary()
        start.feed(.cluster(ClusterID(rawValue: 1)))
        var bench = suspended(start)
        switch cause {
        case "token": #expect(bench.arm(2) == "LE15")
        case "fence": bench.order(.fence(token: FencingToken(1), reason: "test"))
        case "stop": bench.order(.stop(budgetMilliseconds: 3000))
        case "terminate": bench.feed(.terminate)
        case "timeout":
            bench.advance(.milliseconds(59_899))
            #expect(bench.status.isSuspended)
            bench.advance(.milliseconds(1))
        case "old daemon": bench.feed(.useSuspension(timeout: nil))
        case "no daemon":
            bench.feed(.daemonDisconnected)
            bench.advance(.milliseconds(9900))
            #expect(bench.status.isSuspended)
            bench.advance(.milliseconds(350))
        case "other cluster":
            bench.feed(.cluster(ClusterID(rawValue: 2)))
            bench.advance(.milliseconds(100))
            #expect(bench.status.state == .fenced && bench.core.clusterID == ClusterID(rawValue: 2))
            #expect(!bench.effects.contains(.resumeProcesses))
            return
        default: bench.crash()
        }
        expectKilledWithoutRunning(&bench)
    }

    @Test func `LE15: a process that does not stop has the server killed before the deadline`() throws {
        var bench = suspended(unstoppable: 1)
        let deadline = try #require(bench.status.deadline)
        #expect(bench.status.suspension?.isConfirmed == false)
        expectKilledWithoutRunning(&bench)
        #expect(deadline.since(try #require(bench.instant(of: .kill))) >= .milliseconds(300))
    }

    @Test func `LE13: a guard that was paused beyond the deadline suspends too`() {
        var bench = CoreBench.primary()
        (bench.backends, bench.running) = (3, 3)
        bench.feed(.useSuspension(timeout: .seconds(60)))
        for _ in 0..<2 {
            bench.now.raw += 10_000_000_000
            bench.feed(.tick)
        }
        bench.advance(.milliseconds(20))
        #expect(bench.status.suspension?.isConfirmed == true)
    }

    @Test func `LE15: slow scans that meet processes as they are continued one by one do not kill the server`() {
        var bench = CoreBench.primary()
        (bench.backends, bench.running) = (3, 0)
        bench.feed(.useSuspension(timeout: .seconds(60)))
        bench.now.raw += 10_000_000_000
        for continued in [0, 1, 1, 0, 1, 0, 0] {
            bench.running = continued
            bench.feed(.tick)
            bench.now.raw += 80_000_000
        }
        #expect(bench.status.state == .primary && bench.status.suspension?.isConfirmed == true)
    }

    @Test func `LE1: after the machine slept the server is suspended, and its lease does not look endless`() throws {
        var bench = CoreBench.primary()
        bench.feed(.useSuspension(timeout: .seconds(60)))
        bench.suspend(.seconds(10))
        bench.feed(.tick)
        #expect(bench.status.isSuspended && bench.status.deadline == bench.now)
        // Seed 115: the daemon reads the stop budget from these two, and with none it killed the guard at once.
        #expect(bench.status.fenceAt == bench.now.advanced(by: .milliseconds(-500)))
        bench.advance(.milliseconds(1))
        bench.arm(1)
        #expect(!bench.status.isSuspended)
    }

    @Test func `AS4: processes that somebody else continues are stopped again`() {
        var bench = suspended()
        bench.advance(.seconds(5))
        bench.running = 3
        bench.advance(.milliseconds(300))
        #expect(bench.running == 0 && bench.status.suspension?.isConfirmed == true)
    }

    @Test func `LE13: without a timeout, or while it stops, the server is fenced`() {
        var killed = CoreBench.primary()
        killed.feed(.useSuspension(timeout: .zero))
        var stopping = CoreBench.primary()
        stopping.feed(.useSuspension(timeout: .seconds(60)))
        stopping.endsOn = [.kill]
        stopping.order(.stop(budgetMilliseconds: 30_000))
        for var bench in [killed, stopping] {
            bench.advance(.seconds(3))
            #expect(bench.status.state == .fenced && !bench.effects.contains(.suspendProcesses))
        }
    }

    @Test func `D8: the watchdog stops after the confirmation, and runs again before the server`() throws {
        var bench = suspended(.guarded())
        let starts = bench.device.starts
        bench.advance(.seconds(30))
        #expect(bench.status.isSuspended && !bench.device.runs && !bench.device.hasReset && bench.device.starts == starts)
        bench.arm(1)
        let start = try #require(bench.effects.lastIndex(of: .watchdog(.start(CoreBench.watchdog()))))
        #expect(try start < #require(bench.effects.firstIndex(of: .resumeProcesses)) && bench.device.runs)
    }

    @Test(arguments: [true, false])
    func `D8: only an optional watchdog that fails lets the server resume`(isRequired: Bool) {
        var bench = suspended(.guarded(CoreBench.watchdog(required: isRequired)))
        bench.device.problem = "another program has it open"
        bench.renew(for: .seconds(2))
        #expect(bench.status.isSuspended == isRequired)
    }

    @Test func `D8: with a watchdog that cannot be stopped the server is killed, and the machine is not reset`() {
        var device = BenchWatchdog()
        device.hasNoWayOut = true
        var bench = suspended(.guarded(device: device))
        bench.advance(.seconds(10))
        #expect(bench.status.state == .fenced && !bench.device.hasReset)
    }

    @Test func `DE3: a check does not count the time of a suspension against the server`() {
        var bench = suspended()
        var facts = PostgresFacts(dataDirectory: .present)
        (facts.stillMilliseconds, facts.stoppedMilliseconds) = (8000, 8000)
        #expect(!bench.status.discountSuspension(in: facts, now: bench.now).ignoresStop)
        bench.arm(1)
        #expect(bench.status.discountSuspension(in: facts, now: bench.now.advanced(by: .milliseconds(40))).stillMilliseconds == 40)
        #expect(bench.status.discountSuspension(in: facts, now: bench.now.advanced(by: .seconds(9))) == facts)
    }
}
