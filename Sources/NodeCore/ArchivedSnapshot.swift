import ClusterModel
import Digests
import FailoverCore

/// The state of an archive, and what stood around it at that index.
package struct ArchivedSnapshot: Sendable {
    package struct Member: Sendable, Hashable {
        package var name: NodeName
        /// `host:port` of Raft.
        package var address: String
        package var suffrage: PeerView.Suffrage
        package init(name: NodeName, address: String, suffrage: PeerView.Suffrage) {
            self.name = name
            self.address = address
            self.suffrage = suffrage
        }
    }
    package var id: String
    package var state: ClusterState
    package var index: UInt64
    /// Of the entry at `index`.
    package var term: UInt64
    /// Of the configuration entry in force.
    package var configIndex: UInt64
    /// In order of their names.
    package var members: [Member]
}

extension StateCodec {
    /// SHA-256 of the state in canonical JSON: that of member `state/fsm.json` of an archive of it.
    package static func digest(of state: ClusterState) throws -> String { SHA256.hex(try canonical(state)) }

    package static func canonical(_ state: ClusterState) throws -> [UInt8] { try ArchivedState(state).canonicalBytes }
}
