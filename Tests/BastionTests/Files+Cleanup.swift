import FoundationEssentials
import Host

extension Files {
    /// For tests only: the product deletes trees with `TreeDeleter`, which refuses their paths.
    static func removeTree(_ path: String) {
        do { try FileManager.default.removeItem(atPath: path) } catch { return }
    }
}
