import PostgresControl
import Testing

@testable import LocalSandbox

extension ScenarioTests {
    /// Nodes that differ: one may not take over, one follows another replica.
    @Suite(.serialized, .cluster("tagged", nodes: 4)) struct Tags {
        @Test func `the node that may takes over, and the replica behind it follows (SE5, AG25)`() async throws {
            let cluster = try SuiteCluster.required()
            let sandbox = try await cluster.sandbox()
            do {
                try await TaggedCluster(sandbox).play()
            } catch {
                await cluster.noteFailure("nodes that differ", error)
                throw error
            }
        }
    }
}

private struct TaggedCluster {
    let sandbox: Sandbox
    let first: SandboxNode
    /// By its file it may not take over.
    let barred: SandboxNode
    let heir: SandboxNode
    /// By command it follows `heir`.
    let behind: SandboxNode

    init(_ sandbox: Sandbox) async throws {
        try await sandbox.settled(stableFor: .seconds(2))
        let primary = try await sandbox.primary()
        let replicas = sandbox.members.filter { $0 != primary }
        (self.sandbox, first, barred, heir, behind) = (sandbox, primary, replicas[0], replicas[1], replicas[2])
    }

    func play() async throws {
        try tag()
        try await follows(heir, of: first)
        try await sandbox.wait("commits that wait for the heir alone", seconds: 30) {
            try await sandbox.rest(first).synchronous.members == [heir.name]
        }
        let shown = ClientProgram.run("status", on: first, of: sandbox).output
        try hold(shown.contains("nofailover=true") && shown.contains("replicatefrom=\(heir.name)"), shown)
        let refused = ClientProgram.run("switchover \(barred.name) --yes", on: first, of: sandbox)
        try hold(refused.status == 3 && refused.errors.contains("tagged nofailover"), "\(refused)")

        _ = try SimpleQuery.column("TRUNCATE \(CommitProbe.table)", on: sandbox.adminConnection(first))
        let probe = CommitProbe(connection: sandbox.clientConnection([barred, heir, behind]))
        probe.start()
        defer { probe.stop() }
        try await commits(probe)
        sandbox.killNode(first)
        try await serves(heir, asSeenFrom: behind)
        try await follows(heir, of: heir)
        try await commits(probe)

        try sandbox.startDaemon(first)
        try await sandbox.wait("the old primary as a replica that commits wait for", seconds: 60) {
            try await sandbox.rest(heir).synchronous.members.contains(first.name)
        }
        // The primary sees its stream before the node says so itself.
        let streams = ClientProgram.run("wait streaming,node=\(first.name)", on: heir, of: sandbox)
        try hold(streams.status == 0, "\(streams)")
        let back = ClientProgram.run("switchover \(first.name) --yes", on: heir, of: sandbox)
        try hold(back.status == 0, "\(back)")
        try await follows(heir, of: first)
        try await commits(probe)
        probe.stop()
        try await sandbox.wait("every acknowledged row behind two servers", seconds: 30) {
            try probe.missing(on: sandbox.adminConnection(behind)).isEmpty
        }
    }

    private func tag() throws {
        let edited = Shell.run("sed -i '/^node:/a\\  tags: {nofailover: true}' '\(sandbox.layout.configuration(barred))'")
        try hold(edited.status == 0, "\(edited)")
        let reloaded = ClientProgram.run("config reload", on: barred, of: sandbox)
        try hold(reloaded.status == 0 && reloaded.output.contains("node.tags.nofailover"), "\(reloaded)")
        let tagged = ClientProgram.run("node tag \(behind.name) replicatefrom=\(heir.name)", on: barred, of: sandbox)
        try hold(tagged.status == 0, "\(tagged)")
    }

    private func serves(_ node: SandboxNode, asSeenFrom other: SandboxNode) async throws {
        try await sandbox.wait("\(node.name) to take over", seconds: 60) {
            let primary = try await sandbox.state(other).primary
            try hold(primary?.name != barred.name, "\(barred.name) took over")
            return primary?.phase == "serving" && primary?.name == node.name
        }
    }

    /// `behind` streams from `node`, and `primary` says so.
    private func follows(_ node: SandboxNode, of primary: SandboxNode) async throws {
        try await sandbox.wait("\(behind.name) to follow \(node.name)", seconds: 60) {
            let tree = try ClientProgram.json("topology", on: primary, of: sandbox)
            return try Shell.jq(".data.nodes[] | select(.name == \"\(behind.name)\").upstream", tree) == node.name
        }
    }

    private func commits(_ probe: CommitProbe) async throws {
        let wanted = probe.commitsSoFar + 50
        try await sandbox.wait("50 commits, last error \"\(probe.window.lastError)\"", seconds: 60) { probe.commitsSoFar >= wanted }
    }
}
