import ClusterModel
import FailoverCore

/// The state of an archive as the state machine's own.
package enum StateArchive {
    package static func state(_ bytes: [UInt8]) throws(BastionError) -> ClusterState {
        do { return try ArchivedState(document: bytes).clusterState() } catch {
            throw BastionError(.integrity, "the state in the backup cannot be loaded", detail: "\(error)")
        }
    }
}
