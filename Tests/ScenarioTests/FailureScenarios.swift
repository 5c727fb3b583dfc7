import Glibc
import PostgresControl
import Testing

@testable import LocalSandbox

/// Scenarios on one cluster of three nodes that all have joined.
extension ScenarioTests {
    @Suite(.serialized, .cluster("three", nodes: 3)) struct ThreeNodes {}
}

extension ScenarioTests.ThreeNodes {
    /// Processes that die or freeze (docs/protocol.md#fencing-and-its-proof).
    @Suite(.serialized) struct Failures {
        @Test func `the postmaster of the primary is killed and commits go on within a second or two`() async throws {
            try await Scene.play("postmaster of the primary killed", touching: .primary) { scene in
                let before = scene.sandbox.postmasterPID(scene.primary)
                scene.sandbox.signal(SIGKILL, .postmaster, scene.primary)
                try await scene.sandbox.wait("the end of the postmaster", seconds: 10) {
                    scene.sandbox.postmasterPID(scene.primary) != before
                }
                try await scene.commits(50)
            }
        }

        @Test func `the guard of the primary is killed and the kernel ends PostgreSQL with it (GU)`() async throws {
            try await Scene.play("guard of the primary killed", touching: .primary) { scene in
                scene.sandbox.signal(SIGKILL, .guardProcess, scene.primary)
                try await scene.newToken()
                try await scene.commits(20)
            }
        }

        /// A busy machine may take longer than the default lease to start a daemon. `test_disturbances.py` checks that limit alone.
        @Test func `a daemon that is back within the lease changes nothing (PR6)`() async throws {
            try await Scene.play("daemon of the primary killed, back after 1 s", touching: .primary, longestGap: .seconds(5)) { scene in
                let (sandbox, primary) = (scene.sandbox, scene.primary)
                let postmaster = sandbox.postmasterPID(primary)
                try sandbox.editConfigurations("/^failover:/a\\  primary_lease: 8s")
                try await sandbox.wait("the longer lease", seconds: 20) { try sandbox.remainingLease(primary) > 7 }
                sandbox.signal(SIGKILL, .daemon, primary)
                try await scene.isGone(.daemon, primary)
                try await scene.lasts(.seconds(1))
                try sandbox.startDaemon(primary)
                try await sandbox.settled()
                try await sandbox.wait("a renewal by the new daemon", seconds: 20) { try sandbox.remainingLease(primary) > 7 }
                // Without the key, the cluster would keep the lease that it has.
                try sandbox.editConfigurations("s/primary_lease: 8s/primary_lease: 3s/")
                try await sandbox.wait("the default lease", seconds: 20) { try sandbox.remainingLease(primary) <= 3 }
                try await scene.nothingChanged(postmaster: postmaster)
            }
        }

        @Test func `the server of a frozen daemon is suspended, replaced, and then killed (GD10, LE13, LE15)`() async throws {
            try await Scene.play("daemon of the primary frozen for 6 s", touching: .primary) { scene in
                let (sandbox, old) = (scene.sandbox, scene.primary)
                let postmaster = sandbox.postmasterPID(old)
                let began = ContinuousClock.now
                sandbox.signal(SIGSTOP, .daemon, old)
                do {
                    defer { sandbox.signal(SIGCONT, .daemon, old) }
                    try await scene.takeover()
                    try hold(sandbox.isSuspended(old), "the old server is not suspended although another one serves")
                    try await scene.commits(20)
                    try await scene.lasts(max(.zero, .seconds(6) - (ContinuousClock.now - began)))
                }
                try await sandbox.wait("the end of the suspended server", seconds: 20) { sandbox.postmasterPID(old) != postmaster }
            }
        }

        @Test func `a primary without a quorum is suspended, and resumes when the quorum is back (LE13, LE14)`() async throws {
            try await Scene.play("quorum lost for longer than the lease", touching: .primary, longestGap: .seconds(20)) { scene in
                let sandbox = scene.sandbox
                let postmaster = sandbox.postmasterPID(scene.primary)
                for node in scene.replicas { sandbox.signal(SIGSTOP, .daemon, node) }
                do {
                    defer { for node in scene.replicas { sandbox.signal(SIGCONT, .daemon, node) } }
                    try await sandbox.wait("the suspension of the primary", seconds: 10) { sandbox.isSuspended(scene.primary) }
                    try await scene.lasts(.seconds(2))
                }
                try await scene.commits(20)
                try await sandbox.settled()
                try await scene.nothingChanged(postmaster: postmaster)
                try hold(try await sandbox.rest(scene.primary).primary?.token == scene.token, "another token was given")
            }
        }

        @Test func `a frozen guard is replaced by its daemon at the deadline (GU1)`() async throws {
            try await Scene.play("guard of the primary frozen", touching: .primary) { scene in
                let frozen = scene.sandbox.guardPID(scene.primary)
                scene.sandbox.signal(SIGSTOP, .guardProcess, scene.primary)
                try await scene.newToken()
                try hold(scene.sandbox.guardPID(scene.primary) != frozen, "the frozen guard is still there")
                try await scene.commits(20)
            }
        }

        @Test func `a postmaster that freezes briefly is not a dead server (D63)`() async throws {
            try await Scene.play("postmaster of the primary frozen for 2 s", touching: .primary, longestGap: .seconds(5)) { scene in
                let postmaster = scene.sandbox.postmasterPID(scene.primary)
                scene.sandbox.signal(SIGSTOP, .postmaster, scene.primary)
                try await scene.lasts(.seconds(2))
                scene.sandbox.signal(SIGCONT, .postmaster, scene.primary)
                try await scene.nothingChanged(postmaster: postmaster)
            }
        }

        @Test func `a postmaster that stands still is replaced although its sessions go on (DE3)`() async throws {
            try await Scene.play("postmaster of the primary frozen for good", touching: .primary) { scene in
                let began = ContinuousClock.now
                let frozen = scene.sandbox.postmasterPID(scene.primary)
                scene.sandbox.signal(SIGSTOP, .postmaster, scene.primary)
                let next = try await scene.takeover()
                let time = ContinuousClock.now - began
                Report.line("postmaster frozen: \(next.name) serves after \(Report.seconds(time))")
                // Limit: twice what it takes on a machine at rest.
                try hold(time < .seconds(12), "another primary only after \(Report.seconds(time))")
                try await scene.commits(20)
                try hold(scene.sandbox.postmasterPID(scene.primary) != frozen, "the frozen server was left running")
            }
        }

        @Test func `the postmaster of a replica is killed and commits go on`() async throws {
            try await Scene.play("postmaster of a replica killed", touching: .replica, longestGap: .seconds(5)) { scene in
                let postmaster = scene.sandbox.postmasterPID(scene.primary)
                scene.sandbox.signal(SIGKILL, .postmaster, scene.replica)
                try await scene.commits(100)
                try await scene.nothingChanged(postmaster: postmaster)
            }
        }

        @Test func `the daemon of a replica is killed and commits go on`() async throws {
            try await Scene.play("daemon of a replica killed", touching: .replica, longestGap: .seconds(5)) { scene in
                let postmaster = scene.sandbox.postmasterPID(scene.primary)
                scene.sandbox.signal(SIGKILL, .daemon, scene.replica)
                try await scene.commits(100)
                try await scene.nothingChanged(postmaster: postmaster)
            }
        }

        @Test func `the whole node of a replica is killed and returns`() async throws {
            try await Scene.play("node of a replica killed", touching: .replica, longestGap: .seconds(5)) { scene in
                let postmaster = scene.sandbox.postmasterPID(scene.primary)
                scene.sandbox.killNode(scene.replica)
                try await scene.commits(100)
                try await scene.nothingChanged(postmaster: postmaster)
            }
        }
    }
}
