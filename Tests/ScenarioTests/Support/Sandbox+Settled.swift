import ClusterModel
import FoundationEssentials
import Glibc

@testable import LocalSandbox

/// What the scenarios ask of a sandbox beyond its own verbs.
extension Sandbox {
    /// Starts a new cluster. Its replicas reconnect once, when they begin to require TLS, and are not healthy meanwhile.
    func startWithReplicationTLS() async throws {
        try await start()
        let hasReconnected = """
            SELECT NOT pg_is_in_recovery() OR EXISTS (
                SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming' AND conninfo LIKE '%channel_binding=require%')
            """
        try await wait("every replica requires TLS", seconds: 90) {
            try layout.nodes.allSatisfy { try SimpleQuery.column(hasReconnected, on: adminConnection($0)) == ["t"] }
        }
        try await waitUntilHealthy()
    }

    /// Asks a daemon to end, and returns when it is gone; its guard and server stay.
    func stopDaemon(_ node: SandboxNode) async throws {
        signal(SIGTERM, .daemon, node)
        try await wait("the end of \(node.name)'s daemon", seconds: 30) { self.daemonPID(node) == nil }
    }

    /// Changes every member's configuration file with a sed script, and reloads it.
    func editConfigurations(_ script: String) throws {
        for node in members {
            let edit = Shell.run("sed -i '\(script)' '\(layout.configuration(node))'")
            let reload = ClientProgram.run("config reload", on: node, of: self)
            try hold(edit.status == 0 && reload.status == 0, "\(edit); \(reload)")
        }
    }

    /// In seconds, from the node's metrics.
    func remainingLease(_ node: SandboxNode) throws -> Double {
        try Siege.value("primary_lease_remaining_seconds", in: Siege.page(node.metricsPort))
    }

    /// Whether the node has a server whose processes are all stopped by a signal (LE13).
    func isSuspended(_ node: SandboxNode) -> Bool {
        guard let postmaster = postmasterPID(node) else { return false }
        let states = Shell.run("ps -o state= -p \(postmaster) --ppid \(postmaster)").output.split(separator: "\n")
        return states.contains("T") && states.allSatisfy { $0 == "T" || $0 == "Z" }
    }

    /// The parts of `status` that say whether a cluster is at rest.
    struct Rest: Decodable {
        struct Node: Decodable {
            var name: String
            var healthy: Bool?
            var role: String
            var state: String
            var standing: String?
            var timeline: UInt32?
        }
        struct Primary: Decodable {
            var name: String?
            var phase: String?
            var token: UInt64?
            var timeline: UInt32?
        }
        struct Synchronous: Decodable {
            var mode: String
            var degraded: Bool
            var members: [String]
        }
        struct Paused: Decodable { var active: Bool }
        struct Raft: Decodable {
            var leader_id: String
            var voters: Int
        }
        struct Operation: Decodable { var id: String }
        var nodes: [Node]
        var primary: Primary?
        var synchronous: Synchronous
        var paused: Paused
        var raft: Raft
        var operation: Operation?
    }

    func rest(_ node: SandboxNode) async throws -> Rest {
        struct Envelope: Decodable { var data: Rest }
        let answer = try await call("status", through: node)
        return try JSONDecoder().decode(Envelope.self, from: Data(answer.text.utf8)).data
    }

    /// The nodes that run or ran: those with Raft state.
    var members: [SandboxNode] { layout.nodes.filter { access("\(layout.root($0))/raft/stable.db", F_OK) == 0 } }

    /// Every member runs, one primary serves, every replica streams and counts for commits, nothing is paused or in progress.
    ///
    /// - Parameters:
    ///   - restarting: A daemon that ended is started again, as systemd would.
    ///   - stableFor: At rest for so long. A change of the synchronous set is settled about a second after it shows (SE9), and
    ///     until then only the old and the new set together prove that nothing is lost.
    func settled(restarting: Bool = false, stableFor: Duration = .zero, seconds: Int = 60) async throws {
        var last = ""
        var since = ContinuousClock.now
        do {
            try await wait("a cluster at rest", seconds: seconds) {
                for node in members where daemonPID(node) == nil {
                    guard restarting else { throw ScenarioFailure("the daemon of \(node.name) does not run") }
                    try startDaemon(node)
                }
                for node in members {
                    let now = try await rest(node)
                    if let reason = restless(now) {
                        last = "\(node.name) says: \(reason)"
                        since = ContinuousClock.now
                        return false
                    }
                }
                return ContinuousClock.now - since >= stableFor
            }
        } catch {
            throw ScenarioFailure("\(error); \(last)")
        }
    }

    private func restless(_ now: Rest) -> String? {
        let replicas = members.count - 1
        guard now.primary?.phase == "serving" else { return "no serving primary" }
        if let operation = now.operation { return "operation \(operation.id) runs" }
        if now.paused.active { return "paused" }
        for node in now.nodes where node.healthy != true { return "\(node.name) is \(node.role) \(node.state), not healthy" }
        guard now.nodes.count == members.count else { return "\(now.nodes.count) nodes are known" }
        guard now.raft.voters == members.count else { return "\(now.raft.voters) voters" }
        guard replicas < 1 || now.synchronous.mode == "quorum" && !now.synchronous.degraded && now.synchronous.members.count == replicas
        else {
            return "synchronous \(now.synchronous.mode) of \(now.synchronous.members)"
        }
        for node in now.nodes where node.role == "replica" && node.state != "streaming" { return "\(node.name) is \(node.state)" }
        // A report from before a promotion says "streaming" too, but that stream is about to end.
        for node in now.nodes where node.role == "replica" && node.timeline != now.primary?.timeline {
            return "\(node.name) is not on the primary's timeline"
        }
        return nil
    }

    /// Lets time pass.
    func lasts(_ duration: Duration) async throws {
        let end = ContinuousClock.now + duration
        try await wait("the end of \(duration)", seconds: Int(duration.components.seconds) + 5) { ContinuousClock.now >= end }
    }
}
