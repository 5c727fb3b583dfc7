import ClusterModel
import ConfigFiles
import Host

/// Whether members must prove the cluster secret, for the moment after a start in which the state is not applied yet (RA14): who was
/// refused before is refused then as well.
package struct RememberedProof: Sendable {
    private let path: String

    package init(_ configuration: NodeConfiguration) { path = configuration.node.stateDirectory + "/feature-level" }

    package func isRequired(in cluster: ClusterID) -> Bool {
        let words = Files.text(of: path)?.split { $0.isWhitespace } ?? []
        return words.count == 2 && words[0] == cluster.description && UInt32(words[1]) ?? 0 >= FeatureLevel.proof
    }

    func require(in cluster: ClusterID) {
        do throws(BastionError) { try DurableFiles.replace("\(cluster) \(FeatureLevel.proof)\n", at: path) } catch {
            // A help only: the state says it again as soon as it is applied.
        }
    }
}
