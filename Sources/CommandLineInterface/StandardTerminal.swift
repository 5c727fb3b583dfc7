import ClusterModel
import Dispatch
import Glibc
import Host
import Synchronization

extension Terminal {
    /// The streams of this process.
    package static func standard() -> Terminal {
        Terminal(
            write: { writeAll($0, to: STDOUT_FILENO) }, writeError: { writeAll($0, to: STDERR_FILENO) },
            readLine: { Swift.readLine() }, isInputTerminal: isatty(STDIN_FILENO) == 1,
            isOutputTerminal: isatty(STDOUT_FILENO) == 1, isErrorTerminal: isatty(STDERR_FILENO) == 1,
            size: windowSize,
            timestamp: { WallTime.now.description },
            randomID: {
                let digits = String(UInt64.random(in: .min ... .max), radix: 16)
                return String(repeating: "0", count: 16 - digits.count) + digits
            },
            pause: { duration in
                do { try await Task.sleep(for: duration) } catch { return }
            },
            interruption: awaitInterrupt, isTerminated: { wasTerminated.load(ordering: .relaxed) }, page: { Pager.show(text: $0, with: $1) })
    }

    /// Why standard output could not be written, such as a full disk; nil if it could.
    package static var outputFailure: String? {
        let number = outputErrno.load(ordering: .relaxed)
        return number == 0 ? nil : String(cString: strerror(number))
    }

    private static let outputErrno: Atomic<Int32> = Atomic(0)

    /// A reader that went away is no error of ours: what cannot be written is dropped.
    private static func writeAll(_ text: String, to descriptor: Int32) {
        var rest = Array(text.utf8)[...]
        while !rest.isEmpty {
            let written = rest.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
            if written < 0, errno == EINTR { continue }
            if written < 0, descriptor == STDOUT_FILENO, errno != EPIPE { outputErrno.store(errno, ordering: .relaxed) }
            guard written > 0 else { return }
            rest = rest.dropFirst(written)
        }
    }

    private static func windowSize() -> Size? {
        var window = winsize()
        guard ioctl(STDOUT_FILENO, UInt(TIOCGWINSZ), &window) == 0, window.ws_col > 0, window.ws_row > 0 else {
            return nil
        }
        return Size(columns: Int(window.ws_col), rows: Int(window.ws_row))
    }

    private static let wasTerminated = Atomic<Bool>(false)

    /// `timeout` and `sudo` deliver one signal twice, to the process and to its group. A repetition within this time is not a second one.
    private static let repeatedSignalWindow: DispatchTimeInterval = .milliseconds(500)

    /// From the first call on, Ctrl-C and SIGTERM no longer end the process by themselves; a second one does.
    private static func awaitInterrupt() async {
        let (interrupts, continuation) = AsyncStream.makeStream(of: Void.self)
        let sources = [SIGINT, SIGTERM].map { number in
            signal(number, SIG_IGN)
            let source = DispatchSource.makeSignalSource(signal: number, queue: .global())
            source.setEventHandler {
                wasTerminated.store(number == SIGTERM, ordering: .relaxed)
                continuation.yield()
                continuation.finish()
            }
            source.resume()
            return source
        }
        var wasSignaled: Bool = false
        for await _ in interrupts { wasSignaled = true }
        for source in sources { source.cancel() }
        guard wasSignaled else { return restoreDefaultSignalActions() }
        DispatchQueue.global().asyncAfter(deadline: .now() + repeatedSignalWindow) { restoreDefaultSignalActions() }
    }

    private static func restoreDefaultSignalActions() {
        signal(SIGINT, SIG_DFL)
        signal(SIGTERM, SIG_DFL)
    }
}
