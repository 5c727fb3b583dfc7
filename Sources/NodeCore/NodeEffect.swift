import ClusterModel
import FailoverCore
import RaftCore

/// What a node wants done. The shell carries the array out front to back: persist, then send, then act, then publish.
/// A message that depends on a write is not in the same array: it comes after `NodeInput.persisted`.
package enum NodeEffect: Sendable {
    case persist(PersistBatch)
    case send(to: MemberID, PeerMessage, lane: Lane)
    case act(id: UInt64, PostgresAction)
    case startStandby(mayReplaceGuard: Bool)
    case startInPlace(FencingToken)
    /// Have the guard take over the server that runs in the data directory (AG5).
    case adopt(AdoptionRequest.Role)
    case orderGuard(GuardOrder)
    case persistPledge(FencingToken)
    /// ST12, SE12: store this, and hand it to the next `BastionNode` of this cluster. Nothing waits for the write.
    case persistProgress(MemberProgress)
    /// Read facts at this interval from now on.
    case observeEvery(Duration)
    /// Who is to be dialled, without this node.
    case peers([PeerEndpoint])
    /// A program of the operator is to run; the one before a promotion is answered by `NodeInput.hookAnswered`.
    case hook(HookCall)
    /// Who signs this node's certificate from now on.
    case authority(ClusterAuthority)
    /// Comes before the routes that depend on it.
    case access(AccessUpdate)
    /// A snapshot of the state machine to be written, and the log before `compactBefore` to be dropped.
    case saveSnapshot(Snapshot, compactBefore: LogIndex)
    case reply(id: UInt64, Result<ClusterReply, BastionError>)
    case readConfirmed(id: UInt64, Bool)
    case route(RoutingTable)
    /// SE13: what this node compares its own with.
    case primaryDependencies(DataDependencies)
    /// D46: to be stored; repeated until the facts show it.
    case archiveNews(ArchiveNews)
    /// VI1: whether this node may have the virtual address, and until when.
    case virtualAddress(VirtualAddressOrder)
    case log(NodeEvent)
    /// ST6: encode this state beside the core and come back with `NodeInput.stateEncoded`.
    case encodeState(SnapshotContent, index: UInt64)
    /// CS6: digest this state beside the core and come back with `NodeInput.stateDigested`.
    case digest(ClusterState, index: UInt64)
    /// For the metrics page.
    case measured(NodeMeasurement)
    /// The daemon may end now without harm to the running server.
    case mayStop(String)
    /// The state at one index, for an archive that somebody waits for.
    case archive(ArchivedSnapshot)
    /// End the process with this message: a broken invariant (`internal`), or this member was `removed`.
    case halt(ErrorCode, String)

    package enum Lane: Sendable, Hashable { case urgent, bulk, report }
}

package struct PeerEndpoint: Sendable, Codable, Hashable {
    package var memberID: MemberID
    package var name: NodeName
    package var host: String
    package var port: Int
    package init(memberID: MemberID, name: NodeName, host: String, port: Int) {
        self.memberID = memberID
        self.name = name
        self.host = host
        self.port = port
    }

    init(_ record: NodeRecord) { self.init(memberID: record.memberID, name: record.name, host: record.host, port: record.raftPort) }

    package var address: String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }
}

/// A fact for the log, returned by the core and written by the shell.
package struct NodeEvent: Sendable, Hashable {
    package enum Level: String, Sendable, Hashable { case debug, info, warning, error }
    package var level: Level
    /// Stable: `raft.became_leader`.
    package var name: String
    package var message: String
    package var fields: [String: String]
    package init(_ level: Level = .info, _ name: String, _ message: String, _ fields: [String: String] = [:]) {
        self.level = level
        self.name = name
        self.message = message
        self.fields = fields
    }
}

extension [NodeEffect] {
    mutating func log(_ level: NodeEvent.Level, _ name: String, _ message: String, _ fields: [String: String] = [:]) {
        append(.log(NodeEvent(level, name, message, fields)))
    }
}
