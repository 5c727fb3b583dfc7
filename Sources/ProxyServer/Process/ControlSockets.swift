import CLinux
import ClusterModel
import Glibc
import Host

/// Where the proxy processes of a node wait for its daemon: `proxy-N.sock` in the run directory.
package struct ControlSockets: Sendable {
    /// Limit: processes at a time. Each upgrade adds one, until its last session has ended.
    private static let slots: Int = 32

    private let paths: [String]

    package init(runDirectory: String) { paths = (0..<Self.slots).map { "\(runDirectory)/proxy-\($0).sock" } }

    /// A killed process leaves its file behind.
    var existing: [String] { paths.filter { Files.isReachable($0) } }

    package var hasProcess: Bool { existing.contains(where: Self.isListening) }

    func unusedPath() throws(BastionError) -> String {
        guard let path = paths.first(where: { !Self.isListening($0) }) else {
            throw BastionError(
                .unavailable, "cannot start a proxy process: \(Self.slots) earlier ones still have sessions",
                hint: "send SIGTERM to the oldest proxy process, which ends its sessions")
        }
        return path
    }

    private static func isListening(_ path: String) -> Bool {
        let descriptor: Int32 = pgb_seqpacket_connect(path)
        return descriptor >= 0 && close(descriptor) == 0
    }
}
