import ClusterModel
import LocalNode
import NodeCore
import RaftIO

/// RA26: the addresses that daemons announce in their handshakes.
///
/// A member may be registered under a host name or behind NAT, so a different announcement alone is no move. It counts only while the
/// last dial of that member went to the registered address and failed.
struct AnnouncedAddresses: Sendable {
    private var hellos: [NodeName: PeerHello] = [:]
    /// Daemons that have probed this node.
    private var callers: [NodeName: PeerEndpoint] = [:]
    private var lastFailures: [MemberID: RaftIO.PeerAddress] = [:]

    /// Limit: several times as many as a cluster has members.
    private static let maximumNodes: Int = 64

    var endpoints: [PeerEndpoint] { hellos.values.compactMap(\.endpoint) + callers.values }

    func hello(of member: MemberID) -> PeerHello? { hellos.values.first { $0.memberID == member } }

    /// Where a member seems to have moved; nil if it has not.
    func newAddress(of member: PeerEndpoint) -> PeerEndpoint? {
        guard let announced = hello(of: member.memberID)?.endpoint, announced.address != member.address,
            lastFailures[member.memberID] == RaftIO.PeerAddress(memberID: member.memberID, host: member.host, port: member.port)
        else { return nil }
        return announced
    }

    /// - Returns: Whether the node announces another address than before.
    mutating func note(hello: PeerHello) -> Bool {
        if let caller = hello.caller, callers.count < Self.maximumNodes { callers[caller.name] = caller.endpoint }
        guard let endpoint = hello.endpoint, hellos[hello.nodeName] != nil || hellos.count < Self.maximumNodes else { return false }
        return hellos.updateValue(hello, forKey: hello.nodeName)?.endpoint != endpoint
    }

    mutating func forgetFailure(of member: MemberID) { lastFailures[member] = nil }

    /// - Returns: Whether another address failed last.
    mutating func note(unreachable address: RaftIO.PeerAddress) -> Bool {
        // If the announced address fails too, the member is down: the registered one is dialled until it announces itself again.
        if let announced = hello(of: address.memberID)?.endpoint, (announced.host, announced.port) == (address.host, address.port) {
            hellos[announced.name] = nil
        }
        return lastFailures.updateValue(address, forKey: address.memberID) != address
    }
}
