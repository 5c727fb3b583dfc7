import ClusterModel
import ConfigFiles
import FailoverCore
import LocalNode
import NodeCore
import RaftIO

/// An empty node asks the members to take it in, until one of them has: because `raft.join` says so, or because it has lost its Raft
/// state (K06, ST11).
package struct JoinRequest: Sendable {
    private struct Place: Sendable, Hashable {
        var host: String
        var port: Int
    }

    private let configuration: NodeConfiguration
    /// Members that somebody named.
    private let known: [Place]
    private let watch: MemberWatch
    private let event: String
    private let reason: String

    package init(_ configuration: NodeConfiguration, rejoins: Bool, watch: MemberWatch) {
        self.configuration = configuration
        self.watch = watch
        known = configuration.cluster.peers.map { Place(host: $0.host.text, port: $0.port.number) }
        event = rejoins ? "membership.rejoin" : "membership.join"
        reason = rejoins ? "its Raft state was lost or reverted" : "raft.join"
    }

    /// Ends when this node is a member, or its task is cancelled.
    ///
    /// - Returns: Whether it was refused as a removed node, which only an operator can add.
    package func run(_ transport: PeerTransport, _ driver: NodeDriver, _ effects: EffectRouter) async -> Bool {
        let name = configuration.node.name
        guard let id = RequestID("join-\(UInt32.random(in: 1 ... .max))") else { return false }
        let request = ClusterRequest.addPeer(
            name: name, host: configuration.node.address.text, port: configuration.raft.bindPort.number, learnerOnly: false)
        let metadata = RequestMetadata(requestID: id, actor: "node \(name)", reason: reason)
        var last = ""
        while !Task.isCancelled, await driver.look({ $0.state.cluster == nil }) {
            let outcome = await ask(request, metadata, transport)
            let told: String
            switch outcome {
            case .success(let reply): told = "this node has joined: \(reply.summary)"
            case .failure(let error): told = "this node has not joined yet: \(error.message)"
            }
            if told != last {
                last = told
                if case .failure(let error) = outcome {
                    effects.log(NodeEvent(.warning, event, told, ["detail": error.detail ?? "", "hint": error.hint ?? ""]))
                } else {
                    effects.log(NodeEvent(.info, event, told))
                }
            }
            if case .failure(let error) = outcome, RemovedNodes.isRefusal(error) { return true }
            do { try await Task.sleep(for: .seconds(1)) } catch { return false }
        }
        return false
    }

    /// One member after the other. Only the leader takes a node in, and that may be a member that nobody named.
    private func ask(
        _ request: ClusterRequest, _ metadata: RequestMetadata, _ transport: PeerTransport
    ) async -> Result<ClusterReply, BastionError> {
        var places = known + watch.membersWithLeader.map { Place(host: $0.host, port: $0.port) }
        var asked: Set = [Place(host: configuration.node.address.text, port: configuration.raft.bindPort.number)]
        var last = BastionError(.unavailable, "no member with a Raft leader answers")
        while !places.isEmpty {
            let place = places.removeFirst()
            guard asked.insert(place).inserted else { continue }
            do throws(BastionError) {
                let answer = try await put(.change(request, metadata), to: place, transport)
                guard case .reply(let reply) = answer else { throw BastionError(.internal, "a member sent an unexpected response") }
                return .success(reply)
            } catch {
                last = error
                if RemovedNodes.isRefusal(error) { break }
                if error.code == .notLeader { places += await members(knownTo: place, metadata, transport) }
            }
        }
        return .failure(last)
    }

    private func members(knownTo place: Place, _ metadata: RequestMetadata, _ transport: PeerTransport) async -> [Place] {
        do throws(BastionError) {
            guard case .asked(.view(let view)) = try await put(.ask(.view, metadata), to: place, transport) else { return [] }
            return view.peers.sorted { $0.isLeader && !$1.isLeader }.compactMap { peer in
                HostAndPort(peer.address, defaultPort: configuration.raft.bindPort).map { Place(host: $0.host.text, port: $0.port.number) }
            }
        } catch {
            return []
        }
    }

    private func put(_ question: PeerQuestion, to place: Place, _ transport: PeerTransport) async throws(BastionError) -> PeerAnswer {
        let bytes = try await transport.request(
            host: place.host, port: place.port, payload: PeerCoding.encode(question), timeout: .seconds(10))
        let answer = try PeerCoding.decode(PeerAnswer.self, bytes)
        if case .refused(let error) = answer { throw error }
        return answer
    }
}
