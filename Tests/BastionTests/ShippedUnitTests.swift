import ClusterModel
import FoundationEssentials
import Glibc
import Operations
import Synchronization
import Testing

@testable import Diagnostics
@testable import NodeDaemon

/// The unit in `packaging/`, and what the daemon says to systemd.
@Suite struct ShippedUnitTests {
    private static func unit() throws -> String {
        let source = #filePath.split(separator: "/").dropLast(3).reduce(into: "") { $0 += "/" + $1 }
        return try String(contentsOfFile: source + "/packaging/pgbastion.service.in", encoding: .utf8)
    }

    @Test func `doctor has nothing to say against it`() throws {
        var facts = NodeDiagnosis()
        facts.isDaemon = true
        facts.systemd.isPresent = true
        facts.systemd.unitFile = "/lib/systemd/system/pgbastion.service"
        facts.systemd.service = SystemdInspection.service([try Self.unit()])
        // What its limits permit; it grants none of the capabilities that would do the same.
        #expect(facts.systemd.service["LimitMEMLOCK"] == "infinity" && facts.systemd.service["LimitRTPRIO"] == "10")
        facts.machine.permittedByLimits = ["ipc_lock", "sys_nice"]
        for check in DiagnosisCheck.all where check.id.hasPrefix("systemd.") || check.id == "local.capabilities" {
            let result = check.result(on: DiagnosisSubject(diagnosis: facts))
            #expect(result.result == .ok, "\(check.id): \(result.message)")
        }
    }

    @Test func `nothing but a person keeps it from starting again, and the group reaches the API's socket`() throws {
        let text = try Self.unit()
        let beforeService = text.prefix(upTo: try #require(text.firstRange(of: "\n[Service]")).lowerBound)
        #expect(beforeService.contains("\nStartLimitIntervalSec=0\n"))
        let service = SystemdInspection.service([text])
        #expect(service["Restart"] == "always" && service["OOMPolicy"] == "continue")
        #expect(service["RuntimeDirectoryMode"] == "0755")
        #expect(service["ExecStop"]?.contains("is-system-running | grep -qx stopping && kill -PWR $MAINPID") == true)
    }

    @Test func `nothing in it breaks sudo, and it waits for its file systems`() throws {
        let text = try Self.unit()
        let service = SystemdInspection.service([text])
        #expect(service["CapabilityBoundingSet"] == nil && service["NoNewPrivileges"] == nil)
        #expect(service["OOMScoreAdjust"] == "-900")
        #expect(text.contains("\nRequiresMountsFor=/etc/postgresql /var/lib/postgresql\n"))
    }

    @Test func `systemd hears of a daemon at half of its patience, and only while the core takes steps`() throws {
        let said = Mutex<[String]>([])
        let asked = Atomic<Int>(0)
        let isHanging = Atomic<Bool>(false)
        let started = SystemdWatchdog(
            environment: ["NOTIFY_SOCKET": "/nowhere", "WATCHDOG_USEC": "40000"],
            silence: {
                asked.add(1, ordering: .sequentiallyConsistent)
                return isHanging.load(ordering: .sequentiallyConsistent) ? .milliseconds(20) : .zero
            }, notify: { text in said.withLock { $0.append(text) } })
        let watchdog = try #require(started)
        defer { watchdog.stop() }
        #expect(watchdog.interval == .milliseconds(20))
        func wait(for looks: Int) {
            let end = ContinuousClock.now + .seconds(10)
            while asked.load(ordering: .sequentiallyConsistent) < looks, ContinuousClock.now < end { poll(nil, 0, 5) }
        }
        wait(for: 6)
        #expect(said.withLock { $0.count } >= 5 && said.withLock { Set($0) } == ["WATCHDOG=1"])
        isHanging.store(true, ordering: .sequentiallyConsistent)
        // One look may be under way.
        wait(for: asked.load(ordering: .sequentiallyConsistent) + 2)
        let before = said.withLock { $0.count }
        wait(for: asked.load(ordering: .sequentiallyConsistent) + 5)
        #expect(said.withLock { $0.count } == before)
    }

    @Test func `without WatchdogSec it asks for 30 s, and without systemd it is silent`() throws {
        let said = Mutex<[String]>([])
        let watchdog = SystemdWatchdog(
            environment: ["NOTIFY_SOCKET": "/nowhere"], silence: { .zero }, notify: { text in said.withLock { $0.append(text) } })
        watchdog?.stop()
        #expect(watchdog?.interval == .seconds(15) && said.withLock { $0.first } == "WATCHDOG_USEC=30000000")
        let alone = SystemdWatchdog(environment: [:], silence: { .zero })
        #expect(alone == nil)
    }
}
