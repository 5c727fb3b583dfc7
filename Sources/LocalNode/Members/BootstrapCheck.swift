import ClusterModel
import ConfigFiles
import FoundationEssentials
import Host
import NodeCore
import RaftIO
import Synchronization

/// K06, GD9: a node with an empty Raft directory founds no second cluster while a known member answers for one.
package struct BootstrapCheck {
    package let configuration: NodeConfiguration
    /// Sent with each probe.
    package var caller: MemberSummary?

    package init(configuration: NodeConfiguration, caller: MemberSummary? = nil) {
        (self.configuration, self.caller) = (configuration, caller)
    }

    package struct RunningMember: Sendable {
        package var description: String
        /// It connected to this node's address, so its cluster has a member here.
        package var expectsThisNode = false
    }

    /// Probes `addresses`, and listens meanwhile: members keep dialling a node that has forgotten them. nil if no member is running.
    ///
    /// - Parameter ignoresStrangers: Daemons that fail authentication do not count.
    package func runningMember(at addresses: [MemberProbe.Address], ignoresStrangers: Bool) async throws(BastionError) -> RunningMember? {
        let found = Mutex<RunningMember?>(nil)
        let arrived = Wakeup()
        let listening = TransportHandlers(
            hello: handlers.hello,
            admit: { hello, purpose in
                let isListed = hello.caller?.peers.contains { $0.name == configuration.node.name } == true
                if let cluster = isListed ? hello.caller?.clusterID : purpose == .urgent ? hello.clusterID : nil {
                    let text = "\(hello.nodeName) expects a member of cluster \(cluster.short) at this address"
                    found.withLock { $0 = RunningMember(description: text, expectsThisNode: true) }
                    arrived.raise()
                }
                return .reject(code: .unavailable, message: "the daemon is starting")
            }, onMessage: { _, _ in }, onRequest: { _, _ in [] },
            onEvent: { event in
                guard !ignoresStrangers, case .refused(let from, let error) = event, error.code == .forbidden else { return }
                found.withLock { $0 = $0 ?? RunningMember(description: "a daemon with another secret connected from \(from)") }
            })
        let settings = configuration.transportSettings
        let listener = PeerTransport(settings: settings, handlers: listening)
        try listener.start()
        async let probed = MemberProbe(configuration: configuration, limit: .seconds(2)).greet(addresses)
        // The longest gap between two dials: the backoff, and on a network also the retransmission of a lost SYN.
        let margin: Duration = ListenHosts.isLoopback(configuration.node.address.text) ? .milliseconds(300) : .milliseconds(1300)
        await arrived.wait(atMost: settings.dialBackoff.upperBound + margin)
        let answers = await probed
        await listener.stop()
        if let member = found.withLock({ $0 }) { return member }
        for answer in answers {
            let place = answer.address.description
            if let cluster = answer.hello?.clusterID {
                return RunningMember(description: "\(answer.name) at \(place) answers for cluster \(cluster.short)")
            }
            if answer.hasOtherSecret, !ignoresStrangers {
                return RunningMember(description: "a daemon with another secret runs at \(place)")
            }
        }
        return nil
    }

    /// Who answers there; this node has no cluster yet.
    package func hello(host: String, port: Int) async throws(BastionError) -> PeerHello {
        let transport = try makeTransport()
        let hello: PeerHello
        do throws(BastionError) {
            hello = try await transport.probe(host: host, port: port, timeout: .seconds(3))
        } catch {
            await transport.stop()
            throw error
        }
        await transport.stop()
        return hello
    }

    /// One that only asks, and proves what the configuration lets it prove.
    package func makeTransport() throws(BastionError) -> PeerTransport {
        var settings = configuration.transportSettings
        settings.port = 0
        settings.bindHosts = []
        let transport = PeerTransport(settings: settings, handlers: handlers)
        try transport.start()
        return transport
    }

    /// This node is nobody yet.
    private var handlers: TransportHandlers {
        let name = configuration.node.name
        let member = MemberID(rawValue: .random(in: 1 ... .max))
        let daemon = DaemonIncarnation(rawValue: .random(in: 1 ... .max))
        let properties = caller.map { [PeerHello.callerProperty: MembershipFiles.json(of: $0)] } ?? [:]
        return TransportHandlers(
            hello: {
                PeerHello(
                    clusterID: nil, epoch: 0, memberID: member, nodeName: name, daemonIncarnation: daemon,
                    featureLevel: FeatureLevel.supported, generation: 0, startID: 0, version: "", properties: properties)
            }, admit: { _, _ in .accept }, onMessage: { _, _ in }, onRequest: { _, _ in [] })
    }
}

/// The addresses of the other members, kept outside the Raft directory, so that they outlive a wipe of it.
package struct RememberedMembers: Sendable {
    private let path: String

    package init(_ configuration: NodeConfiguration) { path = configuration.node.stateDirectory + "/members.json" }

    private struct Member: Codable {
        var member: MemberID
        var host: String
        var port: Int
    }

    /// Nothing when there is no file, or none that can be read: it is a help, not a truth.
    package func load() -> [RaftIO.PeerAddress] {
        guard let text = Files.text(of: path) else { return [] }
        do {
            return try JSONDecoder().decode([Member].self, from: Data(text.utf8)).map {
                RaftIO.PeerAddress(memberID: $0.member, host: $0.host, port: $0.port)
            }
        } catch {
            return []
        }
    }

    package func save(_ members: [RaftIO.PeerAddress]) throws(BastionError) {
        do {
            let entries = members.map { Member(member: $0.memberID, host: $0.host, port: $0.port) }
            try DurableFiles.replace(String(decoding: try JSONEncoder().encode(entries), as: UTF8.self), at: path)
        } catch let error as BastionError {
            throw error
        } catch {
            throw BastionError(.internal, "the members cannot be encoded", detail: "\(error)")
        }
    }
}
