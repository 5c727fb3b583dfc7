import CLinux
import ClusterModel
import FailoverCore
import Glibc
import Testing
import Waiting

@testable import Guard

/// The wire between daemon and guard, over a real socket, without a server.
@Suite(.serialized) struct GuardWireTests {
    @Test func `clocks that differ by more than 50 ms are refused on both sides`() {
        let a = ClockStamp(raw: 1_000_000_000, suspended: 5)
        #expect(GuardWire.agrees(a.advanced(by: .milliseconds(50)), between: a, and: a))
        #expect(GuardWire.agrees(a.advanced(by: .milliseconds(51)), between: a, and: a) == false)
        #expect(GuardWire.agrees(ClockStamp(raw: a.raw, suspended: 60_000_000), between: a, and: a) == false)
        // The answer came 400 ms after the question: the other side may have read its clock at any time in between.
        let late = a.advanced(by: .milliseconds(400))
        #expect(GuardWire.agrees(a.advanced(by: .milliseconds(10)), between: a, and: late))
        #expect(GuardWire.agrees(a.advanced(by: .milliseconds(-51)), between: a, and: late) == false)
        #expect(GuardWire.agrees(a.advanced(by: .milliseconds(451)), between: a, and: late) == false)
    }

    @Test func `a hello that waited for a processor is no hello of another clock`() throws {
        let bench = try ServerBench(withDatabase: false)
        defer { bench.cleanUp() }
        try bench.connect().close()
        let asked = SystemClock.now().advanced(by: .milliseconds(-400))
        let answer = try answer(bench, .hello(GuardHello(version: GuardWire.version, clusterID: nil, instant: asked)))
        guard case .welcome = answer else {
            Issue.record("\(String(describing: answer))")
            return
        }
    }

    @Test func `a daemon with another clock or version is turned away`() throws {
        let bench = try ServerBench(withDatabase: false)
        defer { bench.cleanUp() }
        try bench.connect().close()
        var strange = GuardHello(version: GuardWire.version, clusterID: nil, instant: SystemClock.now())
        strange.instant.raw += 3_600_000_000_000
        #expect(rejection(bench, .hello(strange))?.contains("clocks") == true)
        strange.instant = SystemClock.now()
        strange.version = 99
        #expect(rejection(bench, .hello(strange))?.contains("version") == true)
        #expect(rejection(bench, .order(.ping))?.contains("handshake") == true)
    }

    @Test func `one daemon at a time, the newer replaces the older`() throws {
        let bench = try ServerBench(withDatabase: false)
        defer { bench.cleanUp() }
        let first = try bench.connect()
        let second = try bench.connect()
        #expect(Eventually.holdsBlocking { bench.disconnects == 1 })
        #expect(Eventually.holdsBlocking { !first.send(.ping) })
        #expect(second.send(.ping))
        #expect(Eventually.holdsBlocking { !bench.reports.isEmpty })
        second.close()
    }

    @Test func `D68: a guard with a lease refuses the daemon of another cluster`() throws {
        let bench = try ServerBench(withDatabase: false, clusterID: ClusterID(rawValue: 1))
        defer { bench.cleanUp() }
        let client = try bench.connect()
        client.send(
            .arm(token: FencingToken(3), requestedAt: SystemClock.now(), durationMilliseconds: 60000, mode: .timed))
        #expect(Eventually.holdsBlocking { client.lastStatus.state == .armed })
        let hello = GuardHello(
            version: GuardWire.version, clusterID: ClusterID(rawValue: 2), instant: SystemClock.now())
        #expect(rejection(bench, .hello(hello))?.contains("another cluster") == true)
        client.send(.fence(token: FencingToken(3), reason: "release"))
        #expect(Eventually.holdsBlocking { client.lastStatus.state == .fenced })
        client.close()
    }

    @Test func `a second guard of the same state directory is refused`() throws {
        let bench = try ServerBench(withDatabase: false)
        defer { bench.cleanUp() }
        let client = try bench.connect()
        let error = #expect(throws: BastionError.self) {
            try GuardProcess.runInProcess(arguments: bench.arguments, terminator: GuardTerminator())
        }
        #expect(error?.code == .locked)
        #expect(client.send(.ping), "the first guard keeps its socket")
        client.close()
    }

    @Test func `a guard without daemon and server ends by itself`() throws {
        let bench = try ServerBench(withDatabase: false, idleLimit: .milliseconds(300))
        defer { bench.cleanUp() }
        let client = try bench.connect()
        #expect(Eventually.holdsBlocking(within: .milliseconds(500)) { bench.hasGuardEnded } == false, "a connected daemon keeps it")
        client.close()
        #expect(Eventually.holdsBlocking { bench.hasGuardEnded })
        #expect(access(bench.arguments.socketPath, F_OK) != 0)
    }

    @Test func `a program that cannot be executed is a server that ended`() throws {
        let bench = try ServerBench(withDatabase: false)
        defer { bench.cleanUp() }
        let client = try bench.connect()
        try Programs.run("/bin/touch", [bench.dataDirectory + "/standby.signal"])
        #expect(Eventually.holdsBlocking { client.send(.status) && client.lastStatus.allProcessesGone })
        var spec = bench.spec
        spec.program = "/nowhere/postgres"
        client.send(.startStandby(spec))
        #expect(Eventually.holdsBlocking { client.lastStatus.lastExit?.waitStatus == 127 << 8 && client.lastStatus.state == .empty })
        client.close()
    }

    @Test func `the command line of the subcommand reads back`() throws {
        let arguments = GuardArguments(
            stateDirectory: "/s", runDirectory: "/r", dataDirectory: "/d", clusterID: ClusterID(rawValue: 255))
        #expect(try GuardArguments(commandLine: arguments.commandLine) == arguments)
        #expect(throws: BastionError.self) { try GuardArguments(commandLine: ["--state-dir", "/s"]) }
    }

    /// The reason with which the guard turns `message` away as the first of a connection.
    private func rejection(_ bench: ServerBench, _ message: DaemonMessage) -> String? {
        do {
            guard case .rejected(let reason) = try answer(bench, message) else { return nil }
            return reason
        } catch {
            return nil
        }
    }

    private func answer(_ bench: ServerBench, _ message: DaemonMessage) throws -> GuardMessage? {
        let socket = GuardSocket(descriptor: pgb_seqpacket_connect(bench.arguments.socketPath))
        socket.setReceiveTimeout(seconds: 2)
        guard socket.send(message), case .packet(let bytes) = socket.receive() else { return nil }
        return try GuardWire.decode(GuardMessage.self, from: bytes)
    }
}
