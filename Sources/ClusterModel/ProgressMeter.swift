/// The kernel's counters for one process.
///
/// - Source: proc(5), the files `stat`, `io`, `schedstat` and `wchan`. None of them waits for a disk or for the memory of the process.
package struct ProcessSample: Sendable, Hashable {
    /// `R` runs, `D` waits for a disk, `S` sleeps, `T` was stopped.
    let state: Character
    /// Read and written, including the page cache.
    package let bytes: UInt64
    /// Changes whenever the process is scheduled.
    let schedule: String
    /// It sleeps until something happens, such as the arrival of WAL; false also if the kernel does not say.
    let waitsOnLatch: Bool

    /// nil if the process has ended.
    ///
    /// - Parameter read: Returns the contents of a file of the process by its name, or an empty string.
    package init?(read: (String) -> String) {
        let stat: String = read("stat")
        guard let nameEnd: String.Index = stat.lastIndex(of: ")") else { return nil }
        guard let state: Character = stat[nameEnd...].dropFirst(2).first else { return nil }
        self.state = state
        schedule = read("schedstat")
        let channel: String = read("wchan")
        waitsOnLatch = channel.hasPrefix("ep_poll") || channel.hasPrefix("do_epoll")
        let lines: [Substring] = read("io").split(separator: "\n").filter { $0.dropFirst().hasPrefix("char: ") }
        bytes = lines.compactMap { UInt64($0.dropFirst("rchar: ".count)) }.reduce(0, &+)
    }

    var isActive: Bool { state == "R" || state == "D" }
}

/// Distinguishes processes that work through a recovery or a checkpoint from those that wait or hang.
package struct ProgressMeter: Sendable {
    /// A startup process that waits for WAL reads its last pages again at each retry, usually below this rate.
    private static let minimumBytesPerSecond: Double = 65_536
    /// After progress, one request to a saturated disk may take this long.
    private static let diskWaitTimeout: Duration = .seconds(10)

    /// Read and written since the first samples.
    package private(set) var bytes: UInt64 = 0
    private var previous: [Int32: ProcessSample] = [:]
    private var timeSinceProgress: Duration?

    package init() {}

    /// - Parameter elapsed: The time since the previous call.
    /// - Returns: Whether any of the processes has advanced since then.
    package mutating func record(samples: [Int32: ProcessSample], elapsed: Duration) -> Bool {
        var hasAdvanced: Bool = false
        for (pid, sample) in samples {
            guard let before: ProcessSample = previous[pid], sample.bytes >= before.bytes else { continue }
            let transferred: UInt64 = sample.bytes - before.bytes
            bytes += transferred
            let transfers: Bool = transferred > 0 && Double(transferred) >= Self.minimumBytesPerSecond * elapsed.inSeconds
            let isWaiting: Bool = before.waitsOnLatch && sample.waitsOnLatch
            // Sorting buffers and fsync transfer nothing. A process on a hung disk is not scheduled any more.
            let works: Bool = before.isActive && sample.isActive && before.schedule != sample.schedule
            hasAdvanced = hasAdvanced || (transfers && !isWaiting) || works
        }
        previous = samples
        timeSinceProgress = hasAdvanced ? Duration.zero : timeSinceProgress.map { $0 + elapsed }
        guard !hasAdvanced, let waited: Duration = timeSinceProgress else { return hasAdvanced }
        return waited < Self.diskWaitTimeout && samples.values.contains { $0.state == "D" }
    }
}

/// A recovery or a checkpoint that has advanced within the last second.
package struct ServerProgress: Sendable, Codable, Hashable {
    /// false: a checkpoint.
    package var isRecovery: Bool
    /// Read and written since the progress began.
    package var bytes: UInt64

    package init(isRecovery: Bool, bytes: UInt64) {
        self.isRecovery = isRecovery
        self.bytes = bytes
    }
}
