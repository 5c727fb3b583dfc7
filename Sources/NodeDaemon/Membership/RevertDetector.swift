import ClusterModel
import LocalNode
import NodeCore
import RaftIO
import Synchronization

/// ST12: every handshake carries how far each member is known to have come. A node that finds itself behind that was reverted to an
/// older snapshot, and learns it before it exchanges a vote or an entry with the node that knows.
package final class RevertDetector: Sendable {
    /// One start of a member's daemon.
    private struct Start: Sendable, Codable, Hashable {
        var generation: UInt64
        var startID: UInt64
    }

    private struct Evidence: Sendable, Codable {
        var clusterID: ClusterID?
        var progress: MemberProgress = MemberProgress()
        var starts: [MemberID: Start] = [:]
    }

    static let helloProperty: String = "progress"

    private let identity: StableIdentity
    private let file: BackgroundFile
    private let evidence: Mutex<Evidence>
    /// The highest index that this node's log has reached.
    private let lastIndex: Atomic<UInt64> = Atomic(0)

    package init(path: String, identity: StableIdentity, log: @escaping @Sendable (NodeEvent) -> Void) {
        self.identity = identity
        file = BackgroundFile(path: path, log: log)
        let stored: Evidence? = MembershipFiles.read(from: path)
        evidence = Mutex(stored.flatMap { $0.clusterID == identity.clusterID ? $0 : nil } ?? Evidence(clusterID: identity.clusterID))
    }

    var progress: MemberProgress { evidence.withLock { $0.progress } }
    var helloValue: String { MembershipFiles.json(of: evidence.withLock { $0 }) }

    func noteAppended(through index: UInt64) { _ = lastIndex.max(index, ordering: .sequentiallyConsistent) }

    func store(progress: MemberProgress, of cluster: ClusterID?) {
        evidence.withLock { evidence in
            for member in evidence.progress.logIndexes.keys where progress.logIndexes[member] == nil { evidence.starts[member] = nil }
            (evidence.clusterID, evidence.progress) = (cluster, progress)
            file.replace(with: MembershipFiles.json(of: evidence))
        }
    }

    /// For admitted connections only: the refused clone of a running member must not make the original look old.
    func noteStart(of hello: PeerHello) {
        evidence.withLock { evidence in
            guard hello.generation > evidence.starts[hello.memberID]?.generation ?? 0 else { return }
            evidence.starts[hello.memberID] = Start(generation: hello.generation, startID: hello.startID)
            file.replace(with: MembershipFiles.json(of: evidence))
        }
    }

    /// Why this node's Raft directory is an older copy, by what the sender of `hello` knows; nil if nothing says so.
    func evidenceOfRevert(in hello: PeerHello) -> String? {
        guard identity.clusterID != nil, hello.clusterID == identity.clusterID, hello.memberID != identity.memberID,
            let known: Evidence = hello.properties[Self.helloProperty].flatMap({ MembershipFiles.decode(json: $0) })
        else { return nil }
        let own: UInt64 = lastIndex.load(ordering: .sequentiallyConsistent)
        if let index = known.progress.logIndexes[identity.memberID], index > own {
            return "its log ends at index \(own), but \(hello.nodeName) knows that it had stored index \(index)"
        }
        guard let start = known.starts[identity.memberID], start.generation >= identity.generation, start.startID != identity.startID
        else { return nil }
        return "\(hello.nodeName) has seen a start of this member that the Raft directory does not record"
    }
}
