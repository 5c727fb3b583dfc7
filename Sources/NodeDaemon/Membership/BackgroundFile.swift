import ClusterModel
import Dispatch
import Host
import NodeCore
import Synchronization

/// A small file that is replaced durably without making the caller wait for the disk. Only the newest pending text is written.
final class BackgroundFile: Sendable {
    private let path: String
    private let log: @Sendable (NodeEvent) -> Void
    private let pending: Mutex<String?> = Mutex(nil)
    private let queue: DispatchQueue = DispatchQueue(label: "pgbastion.file", qos: .utility)

    package init(path: String, log: @escaping @Sendable (NodeEvent) -> Void) {
        self.path = path
        self.log = log
    }

    func replace(with text: String) {
        guard pending.withLock({ exchange(&$0, with: text) }) == nil else { return }
        queue.async { [self] in
            guard let text = pending.withLock({ $0.take() }) else { return }
            do throws(BastionError) { try DurableFiles.replace(text, at: path) } catch {
                log(NodeEvent(.warning, "membership.not_saved", error.message, ["detail": error.detail ?? ""]))
            }
        }
    }
}
