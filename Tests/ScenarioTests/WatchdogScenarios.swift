import Glibc
import Testing

@testable import LocalSandbox

extension ScenarioTests {
    /// Nodes that require a watchdog device (D8). A FIFO stands in for each: what the guard writes to it is read here, and silence for its
    /// time limit is what makes the kernel reset a machine.
    @Suite(.serialized) struct WatchdogScenarios {
        private static let limit = Duration.seconds(2)

        /// One device, and what was written to it.
        private final class Device {
            private let descriptor: Int32
            private(set) var last: UInt8?
            private(set) var fedAt = ContinuousClock.now

            init(_ path: String) throws {
                try hold(mkfifo(path, 0o600) == 0, "could not make \(path)")
                // For writing as well: then there is always somebody at the other end.
                descriptor = open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC)
            }
            deinit { close(descriptor) }

            var isArmed: Bool {
                look()
                return last == UInt8(ascii: "1")
            }

            func look() {
                var bytes = [UInt8](repeating: 0, count: 4096)
                let count = read(descriptor, &bytes, bytes.count)
                guard count > 0 else { return }
                (last, fedAt) = (bytes[count - 1], .now)
            }
        }

        @Test func `a node leads only with its device, and is reset before another one is appointed (D8)`() async throws {
            let sandbox = try SandboxEntry.make(
                directory: "/tmp/pgbastion-test-\(getpid())-watchdog", nodes: 3, binary: ProgramUnderTest.copy,
                extraConfiguration: "watchdog:\n  mode: required\n  device: @ROOT@/watchdog\n", log: { Report.line($0) })
            do {
                try await play(sandbox)
            } catch {
                for node in sandbox.layout.nodes {
                    let logs = "'\(sandbox.layout.log(node))' '\(sandbox.layout.stateDirectory(node))/guard/guard.log'"
                    Report.line(Shell.run("tail -n 30 \(logs)").output)
                }
                await sandbox.stop()
                throw error
            }
            await sandbox.stop()
            sandbox.remove()
        }

        private func play(_ sandbox: Sandbox) async throws {
            let nodes = sandbox.layout.nodes
            for node in nodes {
                let configured = Shell.run("sed -i 's|@ROOT@|\(sandbox.layout.root(node))|' '\(sandbox.layout.configuration(node))'")
                try hold(configured.status == 0, "\(configured)")
            }
            func path(_ node: SandboxNode) -> String { sandbox.layout.root(node) + "/watchdog" }
            let first = try Device(path(nodes[0]))
            let third = try Device(path(nodes[2]))
            try await sandbox.startWithReplicationTLS()
            try hold(first.isArmed && !third.isArmed, "the devices after the start: \(first.last ?? 0), \(third.last ?? 0)")

            // The second node has no device, and says so in every place.
            let refused = ClientProgram.run("switchover \(nodes[1].name) --yes", on: nodes[0], of: sandbox)
            try hold(refused.status == 3 && refused.errors.contains("D8"), "\(refused)")
            for (command, words) in [
                ("status", "could not be opened"), ("explain node2", "D8"), ("doctor local --node node2", "it is required"),
            ] {
                let told = ClientProgram.run(command, on: nodes[0], of: sandbox)
                try hold((told.output + told.errors).contains(words), "\(command): \(told)")
            }

            let moved = ClientProgram.run("switchover \(nodes[2].name) --yes", on: nodes[0], of: sandbox)
            try hold(moved.status == 0, "\(moved)")
            try hold(third.isArmed, "the new primary's device is not fed")
            try await sandbox.wait("the old primary's device to be disarmed", seconds: 5) {
                first.look()
                return first.last == UInt8(ascii: "V")
            }
            try await sandbox.wait("a cluster at rest", seconds: 30) {
                let now = try await sandbox.rest(nodes[0])
                return now.operation == nil && now.nodes.first { $0.name == "node1" }?.state == "streaming"
            }

            // Guard and daemon stand still, PostgreSQL does not: nobody but the device ends it.
            sandbox.signal(SIGSTOP, .guardProcess, nodes[2])
            sandbox.signal(SIGSTOP, .daemon, nodes[2])
            try await sandbox.wait("the device to reset the machine", seconds: 10) {
                third.look()
                return ContinuousClock.now - third.fedAt >= Self.limit
            }
            let before = try await sandbox.rest(nodes[0]).primary
            sandbox.killNode(nodes[2])
            try hold(before?.name == "node3", "another node was appointed before the machine was reset: \(before?.name ?? "nobody")")
            try await sandbox.wait("another primary", seconds: 30) {
                let now = try await sandbox.rest(nodes[0]).primary
                return now?.name == "node1" && now?.phase == "serving"
            }
            try hold(first.isArmed, "the next primary's device is not fed")
        }
    }
}
