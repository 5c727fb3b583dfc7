import ClusterModel
import ConfigFiles
import Glibc
import NodeCore
import Synchronization
import Testing
import Waiting

@testable import Host
@testable import NodeDaemon

/// Real programs, as `hooks` runs them.
@Suite(.serialized) struct HookDeskTests {
    private final class Log: Sendable {
        let events = Mutex<[NodeEvent]>([])
        let answers = Mutex<[String?]>([])
        func note(_ event: NodeEvent) {
            events.withLock { $0.append(event) }
            Changes.happened()
        }
        var lines: [String] { events.withLock { $0.filter { $0.name == "hook.output" }.map(\.message) } }
        func has(_ name: String) -> Bool { events.withLock { $0.contains { $0.name == name } } }
    }

    private func desk(_ log: Log, _ change: (inout NodeConfiguration.Hooks) -> Void) throws -> HookDesk {
        var configuration = NodeConfiguration(name: try #require(NodeName("node1")), address: .loopback)
        configuration.cluster.name = "prod"
        change(&configuration.hooks)
        return HookDesk(
            configuration, log: { log.note($0) },
            answer: { _, refusal in
                log.answers.withLock { $0.append(refusal) }
                Changes.happened()
            })
    }

    private func shell(_ script: String) -> [String] { ["/bin/sh", "-c", script, "hook"] }

    @Test func `a program gets Patroni's arguments and the documented environment, and its lines come to the log`() throws {
        let log = Log()
        let desk = try desk(log) {
            $0.onRoleChange = shell("echo \"$@\"; echo \"$PGBASTION_NODE was $PGBASTION_PREVIOUS_ROLE\" >&2; echo \"${LD_PRELOAD-none}\"")
            $0.primaryName = .master
        }
        desk.run(HookCall(.onRoleChange, .primary, previousRole: .replica))
        #expect(Eventually.holdsBlocking { log.has("hook.ended") })
        #expect(log.lines == ["on_role_change master prod", "node1 was replica", "none"])
        desk.run(HookCall(.onStart, .replica))
        #expect(log.events.withLock { $0.count } == 5, "what is not configured does nothing")
    }

    @Test func `the log has none of the arguments that a program echoes`() throws {
        let log = Log()
        let desk = try desk(log) { $0.onStop = ["/bin/echo", "-kHUSH1", "https://example.org/HUSH2"] }
        desk.run(HookCall(.onStop, .primary))
        #expect(Eventually.holdsBlocking { log.has("hook.ended") })
        #expect(log.lines == ["!redacted !redacted on_stop primary prod"])
    }

    @Test func `what still runs at the next change is ended with all that it started, and what takes too long as well`() throws {
        let log = Log()
        let desk = try desk(log) {
            $0.onStop = shell("echo 1st; sleep 60")
            $0.onRoleChange = shell("echo 2nd; sleep 60")
            $0.timeLimit = .seconds(1)
        }
        desk.run(HookCall(.onStop, .primary))
        #expect(Eventually.holdsBlocking { log.lines == ["1st"] })
        desk.run(HookCall(.onRoleChange, .replica))
        #expect(Eventually.holdsBlocking { log.lines == ["1st", "2nd"] })
        #expect(Eventually.holdsBlocking { log.events.withLock { $0.count { $0.name == "hook.stopped" } } == 2 })
        let reasons = log.events.withLock { $0.filter { $0.name == "hook.stopped" }.map(\.message) }
        #expect(reasons[0].contains("on_role_change came next") && reasons[1].contains("longer than 1s"))
    }

    @Test(arguments: [false, true])
    func `before a promotion a status refuses, and silence or a missing program only if the hook is required`(isRequired: Bool) throws {
        let log = Log()
        func asks(_ arguments: [String]) throws -> String? {
            let count = log.answers.withLock { $0.count }
            let desk = try desk(log) {
                $0.beforePromotion = arguments
                $0.promotionTimeLimit = .seconds(1)
                $0.isBeforePromotionRequired = isRequired
            }
            var call = HookCall(.beforePromotion, .replica)
            call.token = FencingToken(4)
            desk.run(call)
            #expect(Eventually.holdsBlocking { log.answers.withLock { $0.count } == count + 1 })
            return log.answers.withLock { $0.last ?? nil }
        }
        #expect(try asks(shell("exit 0")) == nil)
        #expect(try asks(shell("exit 3"))?.contains("status 3") == true)
        for failing in [shell("sleep 60"), shell("kill -9 $$"), ["/nonexistent/program"]] {
            #expect((try asks(failing) != nil) == isRequired)
        }
        #expect(try asks([]) == nil)
    }

    @Test func `what a program leaves behind with its output open holds nothing up, and goes on`() async throws {
        let log = Log()
        let desk = try desk(log) { $0.onStart = shell("setsid sleep 3 & sleep 20 & echo $!") }
        desk.run(HookCall(.onStart, .replica))
        #expect(Eventually.holdsBlocking { log.has("hook.ended") })
        let left = try #require(log.lines.first.flatMap { pid_t($0) })
        #expect(kill(left, 0) == 0)
        kill(left, SIGKILL)
        await desk.stop()
    }

    @Test func `a daemon that ends lets a program tell of it`() async throws {
        let log = Log()
        let desk = try desk(log) { $0.onStop = shell("sleep 0.3; echo $((6 * 7))") }
        desk.run(HookCall(.onStop, .replica))
        await desk.stop()
        #expect(log.lines == ["42"])
    }

    @Test func `only so much of its output is kept`() throws {
        let log = Log()
        let desk = try desk(log) { $0.onStart = shell("head -c 5000 /dev/zero | tr '\\0' x; echo; seq 1 1000") }
        desk.run(HookCall(.onStart, .replica))
        #expect(Eventually.holdsBlocking { log.has("hook.ended") })
        #expect(log.lines.count == HookOutput.mostLines + 1 && log.lines.first?.count == HookOutput.longestLine)
    }
}
