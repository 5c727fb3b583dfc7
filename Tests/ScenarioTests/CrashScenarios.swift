import Glibc
import Testing

@testable import LocalSandbox

extension ScenarioTests.ThreeNodes {
    /// What is left to read after the program itself has failed.
    @Suite(.serialized) struct Crashes {
        @Test func `a daemon that crashes leaves its cause and a stack; the next start and doctor tell of it`() async throws {
            try await Scene.play("daemon of a replica crashed", touching: .replica, longestGap: .seconds(5)) { scene in
                let (sandbox, node) = (scene.sandbox, scene.replica)
                let log = sandbox.layout.log(node)
                let pid = try #require(sandbox.daemonPID(node))
                // What a failed precondition of optimised code raises.
                try hold(kill(pid, SIGILL) == 0, "not sent")
                try await scene.isGone(.daemon, node)
                let left = Shell.run("grep 'pgbastion: crashed: ' '\(log)' | tail -n 1")
                for part in ["signal=SIGILL", "stack=\"", "+0x"] { try hold(left.output.contains(part), "\(left)") }
                try sandbox.startDaemon(node)
                try await sandbox.settled()
                try hold(Shell.run("grep -c 'daemon.crashed' '\(log)'").output == "1\n", "the start says nothing of the crash")
                let told = ClientProgram.run("doctor --node \(node.name)", on: scene.primary, of: sandbox)
                try hold(told.output.contains("local.crashes") && told.output.contains("SIGILL"), "\(told)")
                _ = Shell.run("rm '\(sandbox.layout.stateDirectory(node))/crash-daemon.last'")
                let quiet = ClientProgram.run("doctor --node \(node.name)", on: scene.primary, of: sandbox)
                try hold(!quiet.output.contains("SIGILL"), "\(quiet)")
            }
        }
    }
}
