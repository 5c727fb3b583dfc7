import CLinux
import ClusterModel
import Dispatch
import Glibc
import Synchronization

/// One run of an operator's program: an argument vector without a shell, in a process group of its own, with its output line by line.
///
/// - Safety: `wait` blocks the calling thread; `end` may be called from any other.
/// - Note: swift-subprocess starts all programs on one thread, so a script on a hung file system would delay a failover there.
package final class HookProgram: Sendable {
    /// Between the request to end and the kill.
    private static let grace = Duration.seconds(1)

    package enum End: Sendable, Hashable {
        case exited(Int32)
        case signalled(Int32)
        /// It was ended: its time was over, or another change came.
        case ended(String)
    }

    private struct State {
        var reason: String?
        var isReaped = false
    }

    package let pid: pid_t
    private let output: Int32
    private let state = Mutex(State())

    /// - Throws: `failed` when it cannot be started.
    package init(_ arguments: [String], environment: [String]) throws(BastionError) {
        var channel: [Int32] = [-1, -1]
        guard let program = arguments.first, pgb_pipe(&channel) == 0 else {
            throw BastionError(.failed, "a hook could not be started", detail: String(cString: strerror(errno)))
        }
        var started: pid_t = 0
        let status = HookProgram.spawn(&started, program, arguments, environment, output: channel[1])
        close(channel[1])
        guard status == 0 else {
            close(channel[0])
            throw BastionError(.failed, "could not run \"\(FreeText.shown(command: program))\"", detail: String(cString: strerror(status)))
        }
        (pid, output) = (started, channel[0])
    }

    private static func spawn(
        _ pid: inout pid_t, _ program: String, _ arguments: [String], _ environment: [String], output: Int32
    ) -> Int32 {
        var actions = posix_spawn_file_actions_t()
        var attributes = posix_spawnattr_t()
        posix_spawn_file_actions_init(&actions)
        posix_spawnattr_init(&attributes)
        defer {
            posix_spawn_file_actions_destroy(&actions)
            posix_spawnattr_destroy(&attributes)
        }
        posix_spawn_file_actions_addopen(&actions, 0, "/dev/null", O_RDONLY, 0)
        posix_spawn_file_actions_adddup2(&actions, output, 1)
        posix_spawn_file_actions_adddup2(&actions, output, 2)
        // The daemon ignores some signals and blocks others; a program begins with none of that.
        var (all, none) = (sigset_t(), sigset_t())
        sigfillset(&all)
        sigemptyset(&none)
        posix_spawnattr_setsigdefault(&attributes, &all)
        posix_spawnattr_setsigmask(&attributes, &none)
        posix_spawnattr_setpgroup(&attributes, 0)
        posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK))
        var (vector, variables) = (arguments.map { strdup($0) } + [nil], environment.map { strdup($0) } + [nil])
        defer { for text in vector + variables { free(text) } }
        return posix_spawn(&pid, program, &actions, &attributes, &vector, &variables)
    }

    /// Until it has ended; what it left behind on purpose goes on.
    package func wait(within limit: Duration, onLine: (String) -> Void) -> End {
        DispatchQueue.global().asyncAfter(deadline: .now() + .nanoseconds(Int(limit.inNanoseconds))) {
            self.end("it ran for longer than \(DurationValue(limit))")
        }
        var lines = HookOutput()
        read { lines.take($0, onLine) }
        lines.finish(onLine)
        // Its number is its own until it is waited for.
        var information = siginfo_t()
        while waitid(P_PID, id_t(pid), &information, WEXITED | WNOWAIT) < 0, errno == EINTR {}
        var status: Int32 = 0
        let reason = state.withLock { state in
            if state.reason != nil { kill(-pid, SIGKILL) }
            while waitpid(pid, &status, 0) < 0, errno == EINTR {}
            state.isReaped = true
            return state.reason
        }
        if let reason { return .ended(reason) }
        return status & 0x7f == 0 ? .exited(status >> 8 & 0xff) : .signalled(status & 0x7f)
    }

    /// Not until the end of the output: a child that was left behind may hold that open for ever.
    private func read(_ take: (ArraySlice<UInt8>) -> Void) {
        let process = pgb_pidfd_open(pid)
        defer {
            close(output)
            if process >= 0 { close(process) }
        }
        _ = fcntl(output, F_SETFL, O_NONBLOCK)
        var sources = [output, process].map { pollfd(fd: $0, events: Int16(POLLIN), revents: 0) }
        var buffer = [UInt8](repeating: 0, count: 16_384)
        while sources.contains(where: { $0.fd >= 0 }) {
            guard poll(&sources, nfds_t(sources.count), -1) > 0 else { continue }
            let hasEnded = sources[1].revents != 0
            // Limit: what a pipe holds.
            for _ in 0..<(hasEnded ? 5 : 1) where sources[0].fd >= 0 {
                let length = Glibc.read(output, &buffer, buffer.count)
                if length == 0 { sources[0].fd = -1 }
                guard length > 0 else { break }
                take(buffer[..<length])
            }
            if hasEnded { return }
        }
    }

    /// It and all that it started: asked first, killed a second later.
    package func end(_ reason: String) {
        let isRunning = state.withLock { state in
            guard !state.isReaped else { return false }
            state.reason = state.reason ?? reason
            kill(-pid, SIGTERM)
            return true
        }
        guard isRunning else { return }
        DispatchQueue.global().asyncAfter(deadline: .now() + .nanoseconds(Int(Self.grace.inNanoseconds))) {
            self.state.withLock { if !$0.isReaped { kill(-self.pid, SIGKILL) } }
        }
    }
}

/// Its output, line by line.
struct HookOutput {
    /// Limits of what is kept.
    static let mostLines = 200
    static let longestLine = 1000
    private var rest: [UInt8] = []
    private var count = 0

    mutating func take(_ bytes: ArraySlice<UInt8>, _ onLine: (String) -> Void) {
        rest += bytes
        while let end = rest.firstIndex(of: UInt8(ascii: "\n")) {
            tell(rest[..<end], onLine)
            rest.removeSubrange(...end)
        }
        // A line without an end is not collected for ever.
        if rest.count > Self.longestLine { rest.removeSubrange(Self.longestLine...) }
    }

    mutating func finish(_ onLine: (String) -> Void) {
        if !rest.isEmpty { tell(rest[...], onLine) }
    }

    private mutating func tell(_ line: ArraySlice<UInt8>, _ onLine: (String) -> Void) {
        count += 1
        if count == Self.mostLines + 1 { return onLine("... further output is discarded") }
        guard count <= Self.mostLines, !line.isEmpty else { return }
        onLine(String(decoding: line.prefix(Self.longestLine), as: UTF8.self))
    }
}
