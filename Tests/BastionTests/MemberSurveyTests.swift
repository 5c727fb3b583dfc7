import ClusterModel
import Glibc
import RaftIO
import Testing

@testable import LocalNode
@testable import Recovery

/// Whether the silence of other members proves anything, before a Raft directory is replaced on the strength of it.
@Suite struct MemberSurveyTests {
    private static let cluster = ClusterID(rawValue: 77)

    private func answer(
        _ name: String?, port: Int = 8300, from other: String? = nil, cluster: ClusterID? = Self.cluster, doubt: String? = nil
    ) throws -> MemberProbe.Answer {
        let hello = try other.map { name in
            PeerHello(
                clusterID: cluster, epoch: 1, memberID: MemberID(rawValue: 5), nodeName: try #require(NodeName(name)),
                daemonIncarnation: DaemonIncarnation(rawValue: 6), featureLevel: 1, generation: 1, startID: 1, version: "1.0.0")
        }
        let address = MemberProbe.Address(name: name.flatMap { NodeName($0) }, host: "10.0.0.1", port: port)
        return MemberProbe.Answer(address: address, hello: hello, doubt: doubt)
    }

    private func doubts(_ answers: [MemberProbe.Answer], members: [String] = ["node2", "node3"]) -> [String] {
        MemberSurvey(answers: answers, cluster: Self.cluster, members: members).doubts
    }

    @Test func `members that were asked and are not there leave no doubt, nor does one that answers as itself`() throws {
        #expect(doubts([try answer("node2"), try answer("node3", port: 8301)]).isEmpty)
        #expect(doubts([try answer("node2", from: "node2"), try answer("node3", port: 8301)]).isEmpty)
        // Known by its answer, although the configuration gives only an address.
        #expect(doubts([try answer(nil, from: "node2"), try answer("node3", port: 8301)]).isEmpty)
        // Emptied since: it waits to be added to a cluster.
        #expect(doubts([try answer("node2", from: "node2", cluster: nil), try answer("node3", port: 8301)]).isEmpty)
    }

    @Test func `a member without an address, a wrong name, another cluster and an answer nobody understands are doubts`() throws {
        #expect(doubts([try answer("node2")]).first?.contains("node \"node3\"") == true)
        let misled = doubts([try answer("node2", from: "node3"), try answer("node3", port: 8301)])
        #expect(misled.count == 1 && misled[0].contains("is used by node \"node3\""), "\(misled)")
        let moved = doubts([try answer("node2", from: "node2", cluster: ClusterID(rawValue: 78)), try answer("node3", port: 8301)])
        #expect(moved.count == 1 && moved[0].contains("another cluster"), "\(moved)")
        let hung = doubts([try answer("node2", doubt: "no answer within 5 s"), try answer("node3", port: 8301)])
        #expect(hung.count == 1 && hung[0].contains("failed member authentication"), "\(hung)")
    }

    @Test(arguments: [false, true])
    func `a daemon that hangs accepts connections and says nothing: it is not taken for one that is gone`(polls: Bool) async throws {
        let node = StoppedNode()
        try node.make(entries: 3, committed: 3)
        let configuration = try RecoverySite(configurationPath: node.path("pgbastion.yaml")).configuration
        let (hung, port) = try Self.listener()
        let (gone, closedPort) = try Self.listener()
        close(gone)
        defer { close(hung) }
        var probe = MemberProbe(configuration: configuration)
        probe.limit = .milliseconds(300)
        let addresses = [port, closedPort].map { MemberProbe.Address(name: NodeName("node\($0)"), host: "127.0.0.1", port: $0) }
        let answers = polls ? await probe.poll(addresses) : await probe.ask(addresses)
        #expect(answers.map { $0.hello == nil } == [true, true])
        #expect(answers[0].doubt != nil && answers[1].doubt == nil, "\(answers)")
    }

    /// A socket that listens on loopback and whose connections nobody takes.
    private static func listener() throws -> (descriptor: Int32, port: Int) {
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_addr.s_addr = in_addr_t(0x7f00_0001).bigEndian
        var length = socklen_t(MemoryLayout<sockaddr_in>.size)
        let isListening = withUnsafeMutablePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(descriptor, $0, length) == 0 && listen(descriptor, 4) == 0 && getsockname(descriptor, $0, &length) == 0
            }
        }
        try #require(isListening)
        return (descriptor, Int(UInt16(bigEndian: address.sin_port)))
    }
}
