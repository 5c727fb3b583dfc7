import ClusterModel
import ConfigFiles
import LocalNode
import NodeCore
import Synchronization

/// Keeps the `MembershipRecord` in the state directory and in PGDATA up to date.
final class MembershipRecorder: Sendable {
    private struct State {
        var record: MembershipRecord?
        /// The data directory that has the current record.
        var markedDataID: DataID?
    }

    private let bootstrapSetting: Bool
    private let bootstraps: Bool
    private let stateFile: BackgroundFile
    private let dataFile: BackgroundFile?
    private let state: Mutex<State>

    /// Limit: members of older clusters than these are still refused, but no longer stopped.
    private static let maximumReplaced: Int = 16

    /// - Parameter bootstraps: This start creates a cluster, which replaces the recorded one.
    package init(files: MembershipFiles, bootstraps: Bool, log: @escaping @Sendable (NodeEvent) -> Void) {
        bootstrapSetting = files.configuration.raft.bootstrap
        self.bootstraps = bootstraps
        stateFile = BackgroundFile(path: files.recordPath, log: log)
        dataFile = files.dataRecordPath.map { BackgroundFile(path: $0, log: log) }
        state = Mutex(State(record: files.record))
    }

    func isReplaced(cluster: ClusterID?) -> Bool {
        state.withLock { state in cluster.map { state.record?.replacedClusters.contains($0) == true } ?? false }
    }

    func noteReplaced(cluster: ClusterID) {
        state.withLock { state in
            state.record?.replacedClusters.append(cluster)
            if let record = state.record { stateFile.replace(with: MembershipFiles.json(of: record)) }
        }
    }

    /// - Returns: The current record, or that of the last membership while the node has none.
    func update(from status: MembershipStatus) -> MembershipRecord? {
        state.withLock { state in
            let own: MemberSummary = status.summary
            guard let cluster = own.clusterID, status.members.contains(where: { $0.memberID == own.endpoint.memberID }) else {
                return state.record
            }
            var replaced: [ClusterID] = state.record?.replacedClusters ?? []
            if let former = state.record?.clusterID, former != cluster {
                // Joining a cluster says that it is the one to keep.
                replaced = replaced.filter { $0 != cluster } + (bootstraps ? [former] : [])
            }
            replaced += own.replacedClusters.filter { !replaced.contains($0) }
            let record: MembershipRecord = MembershipRecord(
                clusterID: cluster, node: own.name, peers: (status.members + status.formerMembers).filter { $0.name != own.name },
                replacedClusters: replaced.suffix(Self.maximumReplaced), bootstrapSetting: bootstrapSetting)
            let isUnmarked: Bool = status.runningDataID != nil && status.runningDataID != state.markedDataID
            guard record != state.record || isUnmarked else { return record }
            state = State(record: record, markedDataID: status.runningDataID)
            let text: String = MembershipFiles.json(of: record)
            stateFile.replace(with: text)
            // Only under a running server: a file in an empty PGDATA would make it look like data.
            if status.runningDataID != nil { dataFile?.replace(with: text) }
            return record
        }
    }
}
