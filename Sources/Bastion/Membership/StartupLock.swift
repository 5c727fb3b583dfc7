import ClusterModel
import Glibc

/// Held by a daemon until its API listens. Looking for other members can take seconds, and a local command that is typed meanwhile
/// waits for it instead of failing.
final class StartupLock: Sendable {
    private let descriptor: Int32

    private static let timeout: Duration = .seconds(15)
    private static let pollMicroseconds: UInt32 = 20_000

    init(runDirectory: String) throws(BastionError) {
        try makeDirectories(runDirectory)
        descriptor = open(Self.path(in: runDirectory), O_RDONLY | O_CREAT | O_CLOEXEC, 0o644)
        flock(descriptor, LOCK_EX | LOCK_NB)
    }

    deinit { close(descriptor) }

    func release() { flock(descriptor, LOCK_UN) }

    /// Returns at once if no daemon is starting.
    static func wait(runDirectory: String) {
        let descriptor: Int32 = open(path(in: runDirectory), O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return }
        defer { close(descriptor) }
        let deadline: ContinuousClock.Instant = .now + timeout
        while flock(descriptor, LOCK_SH | LOCK_NB) != 0, errno == EWOULDBLOCK, ContinuousClock.now < deadline { usleep(pollMicroseconds) }
    }

    private static func path(in runDirectory: String) -> String { runDirectory + "/startup.lock" }
}
