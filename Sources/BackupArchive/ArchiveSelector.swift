import ClusterModel

/// Which archive an operator means, among those of a location.
package enum ArchiveSelector: Sendable {
    /// The newest good archive (R4), optionally as of a time. Reserved series do not count: a safety backup made before a restore
    /// holds what the restore replaced.
    case newest(until: WallTime?)
    /// An id or a file name.
    case named(String)

    /// - Parameter clusterName: nil for any cluster.
    package func matches(_ entry: BackupRepository.Entry, clusterName: String?) -> Bool {
        switch self {
        case .named(let name): return entry.name == name || entry.manifest?.id == name
        case .newest(let limit):
            guard entry.status == .good, let manifest = entry.manifest else { return false }
            return manifest.cluster.name == clusterName ?? manifest.cluster.name && manifest.createdAt <= limit ?? manifest.createdAt
                && !RetentionPolicy.reservedSeries.contains(manifest.series)
        }
    }
}

extension BackupRepository.Entry {
    /// For sorting newest first. Archives without a readable manifest come last.
    package func isNewer(than other: Self) -> Bool {
        guard let mine = retained else { return false }
        return other.retained?.isOlder(than: mine) ?? true
    }
}
