import ClusterModel
import FailoverCore
import LocalNode
import NodeCore
import Operations
import RaftIO

/// The cluster as operations see it, over this daemon's node: reads from its own state, changes through the leader.
package struct DaemonGateway: ClusterGateway {
    let driver: NodeDriver
    let transport: PeerTransport
    let health: HealthHistory
    let me: NodeName
    let desk: NodeDesk
    let memberWatch: MemberWatch

    package var phase: DaemonPhase { desk.phase }

    package func view() async -> ClusterView {
        var view = await driver.view()
        view.healthChecks = health.entries
        // Membership comes first: no primary should be chosen for a cluster that this node has to leave.
        let hints = await memberWatch.hints()
        if !hints.isEmpty { view.hints = hints }
        return view
    }

    package func heading() async -> EnvelopeHeading {
        let known = await driver.look { node in
            node.leaderMember == nil ? nil : (id: node.state.cluster?.id, name: node.state.cluster?.name ?? node.identity.clusterName)
        }
        guard let known else { return EnvelopeHeading(await view()) }
        return EnvelopeHeading(
            clusterID: known.id, clusterName: known.name, node: me, capturedAt: WallTime.text(milliseconds: wallClockMilliseconds()))
    }

    package func views(minimumInterval: Duration) -> AsyncStream<ClusterView> {
        AsyncStream { continuation in
            let task = Task {
                var last: ClusterView?
                while !Task.isCancelled {
                    let view = await view()
                    if view != last { continuation.yield(view) }
                    last = view
                    do { try await Task.sleep(for: minimumInterval) } catch { break }
                }
                continuation.finish()
            }
            continuation.onTermination = { _ in task.cancel() }
        }
    }

    package func submit(
        _ request: ClusterRequest, metadata: RequestMetadata, forward: Bool
    ) async throws(BastionError) -> ClusterReply {
        if case .snapshot = request { return try await local(request, metadata) }
        // Limit: a change of leader is waited for; nothing was carried out when these errors come.
        var last = BastionError(.noLeader, "the cluster has no Raft leader now", hint: "wait with `pgbastion wait leader`")
        for _ in 0..<40 {
            do throws(BastionError) { return try await submitOnce(request, metadata, forward) } catch {
                guard forward, error.code == .notLeader || error.code == .noLeader || error.code == .busy else { throw error }
                last = error
            }
            do { try await Task.sleep(for: .milliseconds(100)) } catch { break }
        }
        throw last.code == .notLeader ? BastionError(.noLeader, last.message, hint: last.hint) : last
    }

    private func submitOnce(
        _ request: ClusterRequest, _ metadata: RequestMetadata, _ forward: Bool
    ) async throws(BastionError) -> ClusterReply {
        // The node itself knows best: if it does not lead any more it says so.
        if driver.isLeading { return try await local(request, metadata) }
        let leader = await driver.look { node in node.leaderMember }
        guard let leader else {
            throw BastionError(.noLeader, "the cluster has no Raft leader now", hint: "wait with `pgbastion wait leader`")
        }
        if leader.isSelf || (metadata.rehearses && !forward) { return try await local(request, metadata) }
        guard forward else {
            throw BastionError(
                .notLeader, "this node is not the Raft leader", hint: leader.name.map { "ask \"\($0)\", the Raft leader" })
        }
        let question = PeerCoding.encode(metadata.rehearses ? PeerQuestion.rehearse(request, metadata) : .change(request, metadata))
        let bytes = try await transport.request(to: leader.member, payload: question, timeout: .seconds(35))
        switch try PeerCoding.decode(PeerAnswer.self, bytes) {
        case .reply(let reply): return reply
        case .refused(let error): throw error
        case .secrets, .asked, .serverAccess, .credentials, .slots, .commits:
            throw BastionError(.internal, "the Raft leader sent an unexpected response")
        }
    }

    package func ask(
        _ node: NodeName, _ request: NodeRequest, metadata: RequestMetadata, limit: Duration
    ) async throws(BastionError) -> NodeReply {
        if node == me { return try await desk.answer(request, metadata) }
        let found = await driver.look { ($0.state.nodes[node]?.memberID, $0.state.sortedNodes.map(\.name.rawValue)) }
        guard let member = found.0 else {
            throw BastionError(
                .notFound, "node \"\(node)\" is not a member of the cluster",
                detail: "members: \(found.1.joined(separator: ", "))", hint: "see `pgbastion peer list`")
        }
        let question = PeerCoding.encode(PeerQuestion.ask(request, metadata))
        let bytes: [UInt8]
        do throws(BastionError) {
            bytes = try await transport.request(to: member, payload: question, timeout: limit)
        } catch {
            throw BastionError(
                .unavailable, "node \"\(node)\" does not answer", detail: error.message, hint: "see `pgbastion peer list`")
        }
        switch try PeerCoding.decode(PeerAnswer.self, bytes) {
        case .asked(let reply): return reply
        case .refused(let error): throw error
        case .reply, .secrets, .serverAccess, .credentials, .slots, .commits: throw NodeReply.mismatch(request)
        }
    }

    /// On this node, as leader; a node to be added is probed first (E03).
    func local(_ request: ClusterRequest, _ metadata: RequestMetadata) async throws(BastionError) -> ClusterReply {
        var peer: PeerIdentity?
        if case .acceptPrimary(_, let dead) = request { try await memberWatch.requireParentStopped(assumingDead: dead) }
        if case .rotateSecrets(.begin) = request {
            let name = await driver.look { $0.state.cluster?.name ?? $0.identity.clusterName }
            driver.submit(.secretsOffered(try SecretKeeper.generate(clusterName: name)))
        }
        if case .addPeer(let name, let host, let port, _) = request {
            // A repeated request may name the leader itself, and nobody proves a secret to itself.
            if let own = await identity(at: host, port) { peer = own } else { peer = try await probe(name, host, port) }
        }
        return try await driver.request(request, metadata, peer: peer).get()
    }

    /// This node, if that is its address.
    private func identity(at host: String, _ port: Int) async -> PeerIdentity? {
        await driver.look { node in
            guard let record = node.state.nodes[node.identity.name], record.host == host, record.raftPort == port else { return nil }
            return PeerIdentity(
                name: record.name, memberID: record.memberID, clusterID: node.state.cluster?.id, kind: record.kind,
                postgresPort: record.postgresPort, version: node.identity.version)
        }
    }

    /// P28: before the node receives anything.
    private func checkVersion(_ hello: PeerHello) async throws(BastionError) {
        let level = await driver.look { $0.state.featureLevel }
        guard let reason = hello.incompatibility(requiring: level) else { return }
        throw BastionError(
            .preconditionFailed, "refused: \(reason)", detail: "check peer.version: \(reason). Nothing was changed",
            hint: "install a compatible version there; see `pgbastion version --cluster`",
            checks: [FailedCheck(id: "peer.version", actual: hello.version)])
    }

    private func probe(_ name: NodeName, _ host: String, _ port: Int) async throws(BastionError) -> PeerIdentity {
        do throws(BastionError) {
            let hello = try await transport.probe(host: host, port: port, timeout: .seconds(3))
            try await checkVersion(hello)
            return PeerIdentity(
                name: hello.nodeName, memberID: hello.memberID, clusterID: hello.clusterID,
                kind: NodeKind(rawValue: hello.properties["kind"] ?? "") ?? .data,
                postgresPort: Int(hello.properties["postgres_port"] ?? "") ?? 5432, version: hello.version)
        } catch {
            if error.code == .foreignState || error.code == .removed || !error.checks.isEmpty { throw error }
            guard error.code != .forbidden else {
                throw BastionError(
                    .preconditionFailed, "refused: node \"\(name)\" at \(host):\(port) does not have the cluster's secret",
                    detail: "check peer.secret: \(error.message). Nothing was changed", hint: error.hint,
                    checks: [FailedCheck(id: "peer.secret", actual: error.message)])
            }
            throw BastionError(
                .preconditionFailed, "refused: node \"\(name)\" at \(host):\(port) does not answer",
                detail: "check peer.reachable: \(error.message). Nothing was changed",
                hint: "start pgbastion there with bootstrap: false, then try again",
                checks: [FailedCheck(id: "peer.reachable", actual: error.message)])
        }
    }
}
