import ClusterModel
import ConfigFiles
import NodeCore
import RaftIO

/// Asks other nodes who they are, from a node whose daemon does not run.
package struct MemberProbe: Sendable {

    package init(configuration: NodeConfiguration, limit: Duration = Duration.seconds(5), caller: MemberSummary? = nil) {
        (self.configuration, self.limit, self.caller) = (configuration, limit, caller)
    }

    package struct Address: Sendable, Hashable {
        /// What the state calls it.
        package var name: NodeName?
        package var host: String
        package var port: Int

        package init(name: NodeName? = nil, host: String, port: Int) { (self.name, self.host, self.port) = (name, host, port) }

        package func isSamePlace(as other: Address) -> Bool { host == other.host && port == other.port }
        package var description: String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }
    }

    package struct Answer: Sendable {
        package var address: Address
        /// nil: no answer, or none that could be understood.
        package var hello: PeerHello?
        /// Somebody listens there and does not answer like a member, and what was seen of it.
        package var doubt: String?
        package var hasOtherSecret = false

        package init(address: Address, hello: PeerHello? = nil, doubt: String? = nil) {
            self.address = address
            self.hello = hello
            self.doubt = doubt
        }

        package var name: String { hello?.nodeName.rawValue ?? address.name?.rawValue ?? address.description }
        package func belongs(to cluster: ClusterID?) -> Bool { cluster != nil && hello?.clusterID == cluster }
        package var hasLeader: Bool { hello?.properties[PeerHello.leaderProperty].map { !$0.isEmpty } ?? false }
    }

    package let configuration: NodeConfiguration
    /// Long: a member that runs on a busy machine must not be taken for one that is off.
    package var limit = Duration.seconds(5)
    /// Set by a running daemon, so that a node that has forgotten its cluster learns of it.
    package var caller: MemberSummary?

    /// All at once, in the order of `addresses`. Who does not answer is looked for a second time, by a plain connection: what
    /// follows from silence cannot be taken back, so it does not rest on one program's opinion.
    package func ask(_ addresses: [Address]) async -> [Answer] {
        var answers = await greet(addresses)
        let silent = answers.indices.filter { answers[$0].hello == nil }
        guard !silent.isEmpty else { return answers }
        let listening = ListenerCheck.listening(silent.map { answers[$0].address }, within: .seconds(2))
        for (index, isListening) in zip(silent, listening) where !isListening { answers[index].doubt = nil }
        return answers
    }

    /// As `ask`, for a state that is read at every step of a run: only where something listens does the handshake get the full limit.
    ///
    /// - Safety: An operation that cannot be undone uses `ask`.
    package func poll(_ addresses: [Address]) async -> [Answer] {
        var answers = await MemberProbe(configuration: configuration, limit: .milliseconds(300), caller: caller).ask(addresses)
        let slow = answers.indices.filter { answers[$0].doubt != nil }
        for (index, answer) in zip(slow, await ask(slow.map { addresses[$0] })) { answers[index] = answer }
        return answers
    }

    /// The handshakes alone; every failure is a doubt.
    ///
    /// - Parameter onHello: Called for each answer as it arrives.
    package func greet(_ addresses: [Address], onHello: @escaping @Sendable (PeerHello) -> Void = { _ in }) async -> [Answer] {
        guard !addresses.isEmpty else { return [] }
        let transport: PeerTransport
        do throws(BastionError) { transport = try BootstrapCheck(configuration: configuration, caller: caller).makeTransport() } catch {
            return addresses.map { Answer(address: $0, doubt: "it could not be queried: \(error.message)") }
        }
        let limit = limit
        let answers = await withTaskGroup(of: Reply.self) { group in
            for (index, address) in addresses.enumerated() {
                group.addTask {
                    do throws(BastionError) {
                        let hello = try await transport.probe(host: address.host, port: address.port, timeout: limit)
                        return Reply(index: index, hello: hello)
                    } catch {
                        return Reply(index: index, failure: error)
                    }
                }
            }
            var answers = addresses.map { Answer(address: $0) }
            for await reply in group {
                answers[reply.index].hello = reply.hello
                answers[reply.index].doubt = reply.failure?.message
                answers[reply.index].hasOtherSecret = reply.failure?.code == .forbidden
                if let hello = reply.hello { onHello(hello) }
            }
            return answers
        }
        await transport.stop()
        return answers
    }

    private struct Reply: Sendable {
        var index: Int
        var hello: PeerHello?
        var failure: BastionError?
    }
}
