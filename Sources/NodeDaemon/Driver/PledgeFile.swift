import CLinux
import ClusterModel
import FoundationEssentials
import Glibc
import Host

/// SE3: the highest ballot this node pledged to, per cluster, in a file of its own.
package struct PledgeFile: Sendable {
    private let path: String

    package init(stateDirectory: String) { path = stateDirectory + "/pledge.json" }

    private struct Content: Codable {
        var cluster: ClusterID
        var ballot: FencingToken
    }

    /// `.never` when there is none, or one of another cluster.
    package func load(_ cluster: ClusterID?) throws(BastionError) -> FencingToken {
        guard Files.isReachable(path) else { return .never }
        do {
            let content = try JSONDecoder().decode(Content.self, from: Data(Files.readBytes(path) ?? []))
            return content.cluster == cluster ? content.ballot : .never
        } catch {
            throw BastionError(
                .corrupt, "the pledge file \"\(path)\" cannot be read", detail: "\(error)",
                hint: "move it away only if this node has no unanswered failover; then start again")
        }
    }

    package func save(_ ballot: FencingToken, _ cluster: ClusterID) throws(BastionError) {
        do {
            try DurableFiles.replace([UInt8](try JSONEncoder().encode(Content(cluster: cluster, ballot: ballot))), at: path)
        } catch let error as BastionError {
            throw error
        } catch {
            throw BastionError(.internal, "a pledge cannot be encoded", detail: "\(error)")
        }
    }
}
