import Glibc

/// A connection that asks for encryption and nothing else. The answer needs no lock, no table and no password.
final class Knock: Sendable {
    enum Answer: Sendable {
        /// A new process has read the request.
        case accepted
        /// Source: `report_fork_failure_to_client`. The postmaster sends no other error, and this one has no SQLSTATE.
        case error
        case closed
        case silence
    }

    private let file: Int32

    /// nil when nobody listens there.
    init?(_ input: PostgresSettingsInput) {
        let directory = DataDirectory.socketDirectory(input.dataDirectory) ?? input.socketDirectory
        let path = "\(directory)/.s.PGSQL.\(input.port)"
        file = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_NONBLOCK.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
        guard file >= 0 else { return nil }
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        let fits = withUnsafeMutableBytes(of: &address.sun_path) { place in
            guard path.utf8.count < place.count else { return false }
            place.copyBytes(from: path.utf8)
            return true
        }
        let result = withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { connect(file, $0, socklen_t(MemoryLayout<sockaddr_un>.size)) }
        }
        // EAGAIN: the queue of connections that nobody accepts is full, which is no answer either.
        // What fails here is closed by `deinit`, which runs then as well.
        guard fits, result == 0 || errno == EAGAIN else { return nil }
        // SSLRequest.
        let request: [UInt8] = [0, 0, 0, 8, 4, 210, 22, 47]
        _ = send(file, request, request.count, Int32(MSG_NOSIGNAL))
    }

    deinit { close(file) }

    var isAnswered: Bool {
        var byte: UInt8 = 0
        let count = recv(file, &byte, 1, Int32(MSG_PEEK) | Int32(MSG_DONTWAIT))
        return count >= 0 || (errno != EAGAIN && errno != ENOTCONN)
    }

    /// Blocks until the deadline at most.
    func answer(by deadline: Deadline) -> Answer {
        var descriptor: pollfd = pollfd(fd: file, events: Int16(POLLIN), revents: 0)
        while poll(&descriptor, 1, deadline.remainingMilliseconds) < 0, errno == EINTR { continue }
        guard isAnswered else { return .silence }
        var byte: UInt8 = 0
        guard recv(file, &byte, 1, Int32(MSG_DONTWAIT)) == 1 else { return .closed }
        return byte == UInt8(ascii: "E") ? .error : .accepted
    }
}
