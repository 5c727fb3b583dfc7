import ClusterModel
import Glibc
import Host

/// Held by a daemon until its API listens. Looking for other members can take seconds, and a local command that is typed meanwhile
/// waits for it instead of failing.
package final class StartupLock: Sendable {
    private let lock: FileLock?

    private static let timeout: Duration = .seconds(15)
    private static let pollMicroseconds: UInt32 = 20_000

    package init(runDirectory: String) throws(BastionError) {
        try DurableFiles.makeDirectories(runDirectory)
        lock = OpenFile(Self.path(in: runDirectory), flags: O_RDONLY | O_CREAT, mode: 0o644).flatMap { FileLock(on: $0) }
    }

    package func release() { lock?.release() }

    /// Returns at once if no daemon is starting.
    package static func wait(runDirectory: String) {
        guard let file = OpenFile(path(in: runDirectory)) else { return }
        let deadline: ContinuousClock.Instant = .now + timeout
        while FileLock(on: file, isShared: true) == nil, errno == EWOULDBLOCK, ContinuousClock.now < deadline { usleep(pollMicroseconds) }
    }

    private static func path(in runDirectory: String) -> String { runDirectory + "/startup.lock" }
}
