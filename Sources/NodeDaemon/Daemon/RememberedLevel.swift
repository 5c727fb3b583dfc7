import ClusterModel
import ConfigFiles
import Host

/// The cluster's feature level, for the moment after a start in which the state is not applied yet (RA14): who was refused before is
/// refused then as well.
struct RememberedLevel: Sendable {
    private let path: String

    package init(_ configuration: NodeConfiguration) { path = configuration.node.stateDirectory + "/feature-level" }

    package func load(of cluster: ClusterID) -> UInt32 {
        let words = Files.text(of: path)?.split { $0.isWhitespace } ?? []
        guard words.count == 2, words[0] == cluster.description else { return FeatureLevel.first }
        return UInt32(words[1]) ?? FeatureLevel.first
    }

    func save(_ level: UInt32, of cluster: ClusterID) {
        do throws(BastionError) { try DurableFiles.replace("\(cluster) \(level)\n", at: path) } catch {
            // A help only: the state says it again as soon as it is applied.
        }
    }
}
