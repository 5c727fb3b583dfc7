import ClusterModel
import Host
import LocalNode

/// What a restore created outside the Raft directory. It is stored inside that directory, for `restore --undo`.
struct RestoreReceipt: Codable, Sendable {
    static let fileName: String = "RESTORED.files.json"

    var files: [String]
    var dataDirectory: String?

    /// nil if the restore created nothing but the Raft directory.
    static func read(in raftDirectory: String) throws(BastionError) -> RestoreReceipt? {
        let path = "\(raftDirectory)/\(fileName)"
        guard let text = Files.text(of: path) else { return nil }
        do { return try PeerCoding.decode(RestoreReceipt.self, Array(text.utf8)) } catch {
            throw BastionError(.corrupt, "cannot read \"\(path)\"", detail: "\(error)")
        }
    }
}
