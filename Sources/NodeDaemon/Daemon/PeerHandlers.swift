import AccessRules
import ClusterModel
import ConfigFiles
import FailoverCore
import LocalNode
import NodeCore
import PostgresControl
import RaftCore
import RaftIO
import Synchronization

/// What happens when a peer says something.
struct PeerHandlers: Sendable {
    let peers: PeerDirectory
    let storage: StorageQueue
    let driver: NodeDriver
    let effects: EffectRouter

    var handlers: TransportHandlers {
        var handlers: TransportHandlers = TransportHandlers(
            hello: { peers.hello }, admit: { admit($0, $1) }, onMessage: { received($1, from: $0) },
            onRequest: { await answer($1, from: $0, isJoining: false) }, onEvent: { note($0) })
        handlers.onJoiningRequest = { await answer($1, from: $0, isJoining: true) }
        handlers.onSecret = { peers.take($1, from: $0) }
        handlers.mayHandSecret = { peers.isRegistered(host: $0, port: $1) }
        return handlers
    }

    private func admit(_ hello: PeerHello, _ purpose: PeerPurpose) -> PeerAdmission {
        if let reason = peers.reverts.evidenceOfRevert(in: hello) {
            peers.leaveRaft()
            effects.reverted(reason: reason)
            return .reject(code: .unavailable, message: "this node's Raft directory is an older copy")
        }
        peers.noteAddress(of: hello)
        // A removed member leaves the Raft membership after the state: what is asked for now decides the next attempt.
        if purpose != .probe { Task { await peers.refreshAdmission(from: driver) } }
        return peers.admissionRule.admission(of: hello, for: purpose)
    }

    private func received(_ bytes: [UInt8], from hello: PeerHello) {
        guard !peers.hasLeftRaft else { return }
        if peers.clusterID == nil, let cluster = hello.clusterID {
            join(cluster, hello)
            return  // RA19: nothing is answered before the cluster id is durable; Raft sends again.
        }
        peers.noteCaller(hello)
        do throws(MalformedMessage) {
            driver.submit(.message(from: hello.memberID, try PeerMessage(bytes: bytes)))
        } catch {
            effects.log(
                NodeEvent(
                    .warning, "peer.malformed", "a peer's message could not be read",
                    ["peer": hello.nodeName.rawValue, "reason": error.reason]))
        }
    }

    private func join(_ cluster: ClusterID, _ hello: PeerHello) {
        storage.adopt(cluster, epoch: hello.epoch) { isDurable in
            guard isDurable else { return }
            peers.adopt(cluster, epoch: hello.epoch)
            effects.joined(cluster)
            peers.noteCaller(hello)
            effects.log(NodeEvent(.info, "membership.joined", "this node joins cluster \(cluster.short), added by \(hello.nodeName)"))
        }
    }

    private func answer(_ bytes: [UInt8], from hello: PeerHello, isJoining: Bool) async -> [UInt8] {
        let answer: PeerAnswer
        do throws(BastionError) {
            let question: PeerQuestion = try PeerCoding.decode(PeerQuestion.self, bytes)
            try await authorize(question, from: hello, isJoining: isJoining)
            switch question {
            case .change(let request, let metadata):
                guard let gateway = peers.gateway else { throw BastionError(.unavailable, "the daemon is starting") }
                answer = .reply(try await gateway.local(request, metadata))
            case .rehearse(let request, var metadata):
                guard let gateway = peers.gateway else { throw BastionError(.unavailable, "the daemon is starting") }
                metadata.rehearses = true
                answer = .reply(try await gateway.local(request, metadata))
            case .ask(let request, let metadata):
                guard let gateway = peers.gateway else { throw BastionError(.unavailable, "the daemon is starting") }
                answer = .asked(try await gateway.desk.answer(request, metadata))
            case .secrets:
                answer = .secrets(try await secrets(for: hello.memberID))
            case .serverAccess:
                guard let rules = peers.postgres?.access.current else { throw BastionError(.unavailable, "this node has no access rules") }
                answer = .serverAccess(rules.published)
            case .credentials(let role): answer = .credentials(try await credentials(of: role, for: hello.memberID))
            case .slots(let connecting, let reserve):
                let (connecting, reserve) = (Int(UInt16(clamping: connecting)), Int(UInt16(clamping: reserve)))
                answer = .slots(await peers.postgres?.access.grantSlots(to: hello.memberID, connecting: connecting, reserve: reserve))
            case .commits(let subject): answer = .commits(await peers.postgres?.access.readCommits(subject))
            }
        } catch {
            answer = .refused(error)
        }
        return PeerCoding.encode(answer)
    }

    /// RA22: the API token lets a node find the Raft leader and ask to join. RA11: a removed node cannot add itself.
    private func authorize(_ question: PeerQuestion, from hello: PeerHello, isJoining: Bool) async throws(BastionError) {
        switch question {
        case .change(.addPeer(let name, let host, let port, _), _):
            let refusal: BastionError? = await driver.look { node in
                !isJoining && node.isRegistered(hello.memberID) ? nil : node.state.removed?.refusal(of: name, host: host, port: port)
            }
            if let refusal { throw refusal }
        case .ask(.view, _): break
        default: if isJoining { throw BastionError(.forbidden, "this request needs the cluster secret") }
        }
    }

    /// AG23: only a registered member is told the passwords.
    private func secrets(for member: MemberID) async throws(BastionError) -> PostgresSecrets {
        guard await driver.look({ $0.isRegistered(member) }) else {
            throw BastionError(.forbidden, "member \(member.short) is not registered")
        }
        guard let secrets = try await peers.postgres?.secrets() else {
            throw BastionError(.unavailable, "this node has no passwords of the service roles yet")
        }
        return secrets
    }

    private func credentials(of role: String, for member: MemberID) async throws(BastionError) -> RoleCredentials {
        guard await driver.look({ $0.isRegistered(member) }) else {
            throw BastionError(.forbidden, "member \(member.short) is not registered")
        }
        guard let credentials = await peers.postgres?.access.credentials(of: role) else {
            throw BastionError(.unavailable, "PostgreSQL did not answer")
        }
        return credentials
    }

    private func note(_ event: PeerEvent) {
        switch event {
        case .connected(let member, let lane):
            peers.noteConnected(member)
            guard lane == .urgent else { return }
            effects.log(NodeEvent(.debug, "peer.connected", "connected to a peer", ["member": member.short]))
        case .disconnected(let member, let lane):
            guard lane == .urgent else { return }
            effects.log(NodeEvent(.debug, "peer.disconnected", "a peer's connection ended", ["member": member.short]))
        case .refused(let from, let error):
            effects.log(NodeEvent(.warning, "peer.refused", error.message, ["remote": from, "code": error.code.rawValue]))
        case .dialFailed(let peer, let error) where error.code == .removed:
            // RA19: as if the member had said so in a message; the core decides what it is worth.
            let own = peers.hello.memberID
            driver.submit(.message(from: peer.memberID, .node(.removed(own))))
        case .dialFailed(let peer, _): peers.noteUnreachable(peer)
        }
    }
}

/// Asks the primary's node, else the other members, for the passwords of the service roles.
struct SecretsClient: Sendable {
    let driver: NodeDriver
    let transport: PeerTransport
    let member: MemberID

    /// If every node has lost the passwords, a new primary generates them just after it begins to serve. A replica that started
    /// before that could never log in, so it waits. Limit: a minute, and only while that primary serves.
    func fetch(fromPrimaryOnly: Bool) async -> PostgresSecrets? {
        let own = member
        let deadline = ContinuousClock.now + .seconds(60)
        while true {
            if let secrets = await askOnce(fromPrimaryOnly: fromPrimaryOnly) { return secrets }
            let primary = await driver.look { $0.state.primary }
            guard !fromPrimaryOnly, primary?.phase == .serving, primary?.memberID != own, ContinuousClock.now < deadline else { return nil }
            do { try await Task.sleep(for: .milliseconds(250)) } catch { return nil }
        }
    }

    private func askOnce(fromPrimaryOnly: Bool) async -> PostgresSecrets? {
        let own = member
        let members = await driver.look { node in
            let first = node.state.primary?.memberID
            let others = node.state.sortedNodes.map(\.memberID).filter { $0 != first && $0 != own }
            return ([first].compactMap { $0 } + (fromPrimaryOnly ? [] : others)).filter { $0 != own }
        }
        for other in members {
            do throws(BastionError) {
                let question = PeerCoding.encode(PeerQuestion.secrets(own))
                let bytes = try await transport.request(to: other, payload: question, timeout: .seconds(3))
                if case .secrets(let secrets) = try PeerCoding.decode(PeerAnswer.self, bytes) { return secrets }
            } catch {
                continue
            }
        }
        return nil
    }
}
