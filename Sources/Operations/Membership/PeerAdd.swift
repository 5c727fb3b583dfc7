import ClusterModel

/// `peer.add`: a node becomes a learner, and a voter when it caught up.
package enum PeerAddOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {
        package var name: NodeName
        package var address: String
        package var learner: Bool?
        package init(name: NodeName, address: String, learner: Bool? = nil) {
            self.name = name
            self.address = address
            self.learner = learner
        }
    }

    package static let definition = OperationDefinition(
        name: "peer.add", summary: "add a node to the cluster",
        discussion: """
            Probes the address, adds the node as a learner, and makes it a voter once it has caught up. For an unreachable member, a new \
            address replaces the old one.
            """,
        parameters: [
            ParameterDefinition(
                name: "name", kind: .nodeName, help: "name of the node", isRequired: true, position: 0, example: "node2"
            ),
            ParameterDefinition(
                name: "address", kind: .address, help: "its address; the port is raft.bind_port when left out",
                isRequired: true, position: 1, example: "10.0.1.2"),
            ParameterDefinition(name: "learner", kind: .flag, help: "it stays a learner"),
        ],
        risk: .reversible, scope: .leader,
        checks: ["peer.reachable", "node.unused", "peer.version", "no_operation_in_progress"],
        errorCodes: [.preconditionFailed, .foreignState, .noLeader, .timeout, .invalidRequest],
        examples: ["pgbastion peer add node2 10.0.1.2", "pgbastion peer add node3 10.0.1.3:8300 --learner"],
        aliases: ["add-node"])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> PeerOutput {
        let address = try await context.gateway.view().raftAddress(input.address)
        let learner = input.learner ?? false
        let reply = try await context.submit(
            .addPeer(name: input.name, host: address.host.text, port: address.port.number, learnerOnly: learner))
        return try await PeerOutput.following(
            reply, name: input.name, address: address.description, until: learner ? .learner : .voter, in: context)
    }
}

extension ClusterView {
    /// Where the Raft port of another node is reached: without a port at the one that this node has (K05).
    func raftAddress(_ text: String) throws(BastionError) -> HostAndPort {
        let own = peers.first { $0.name == node }.flatMap { HostAndPort($0.address, defaultPort: 8300) }
        if let address = HostAndPort(text, defaultPort: own?.port ?? 8300) { return address }
        throw BastionError(
            .invalidRequest, "field \"address\": \"\(text.prefix(300))\" is not an address",
            hint: "write 10.0.1.2, 10.0.1.2:8300, [2001:db8::2]:8300 or a host name")
    }
}
