import ClusterModel
import Glibc

/// A program that answers within milliseconds, run by code that cannot `await`. The calling thread waits, as it does for a file.
package struct BlockingProcess: Sendable {
    /// Limit: bytes kept of each stream.
    private static let maximumBytes: Int = 1 << 20

    package let exitStatus: Int32
    package let output: [UInt8]
    package let errors: [UInt8]

    /// nil if it could not be started, was ended by a signal, or exceeded the timeout.
    package init?(running request: SpawnRequest, timeout: Duration) {
        var descriptors: [Int32] = [-1, -1]
        let pid: Int32 = request.spawn(streams: &descriptors)
        guard pid > 0 else { return nil }
        defer { for descriptor in descriptors { close(descriptor) } }
        let streams: [[UInt8]]? = Self.read(descriptors: descriptors, until: .now + timeout)
        if streams == nil { kill(pid, SIGKILL) }
        guard let status = Self.reap(pid: pid), status & 0x7f == 0, let streams else { return nil }
        (exitStatus, output, errors) = (status >> 8 & 0xff, streams[0], streams[1])
    }

    private static func read(descriptors: [Int32], until deadline: ContinuousClock.Instant) -> [[UInt8]]? {
        var watched: [pollfd] = descriptors.map { pollfd(fd: $0, events: Int16(POLLIN), revents: 0) }
        var streams: [[UInt8]] = descriptors.map { _ in [] }
        var piece: [UInt8] = [UInt8](repeating: 0, count: 4096)
        while watched.contains(where: { $0.fd >= 0 }) {
            let remaining: Int64 = (deadline - .now).inMilliseconds
            guard remaining > 0 else { return nil }
            guard poll(&watched, nfds_t(watched.count), Int32(clamping: remaining)) > 0 else { continue }
            for index in watched.indices where watched[index].fd >= 0 && watched[index].revents != 0 {
                let count: Int = Glibc.read(watched[index].fd, &piece, piece.count)
                if count > 0, streams[index].count < maximumBytes { streams[index] += piece[..<count] }
                if count == 0 || (count < 0 && errno != EINTR) { watched[index].fd = -1 }
            }
        }
        return streams
    }

    /// Limit: a process that waits for a hung disk is given up after a second.
    private static func reap(pid: Int32) -> Int32? {
        var status: Int32 = 0
        for _ in 0..<2000 {
            let ended: Int32 = waitpid(pid, &status, WNOHANG)
            if ended != 0 { return ended == pid ? status : nil }
            usleep(500)
        }
        return nil
    }
}
