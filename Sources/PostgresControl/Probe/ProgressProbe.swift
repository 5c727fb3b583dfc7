import ClusterModel
import Host

/// Measures the startup process and the checkpointer through `/proc`, because a server in recovery or shutdown accepts no session.
struct ProgressProbe {
    private static let interval: Duration = .seconds(1)
    /// Limit: both are among the postmaster's first children.
    private static let maximumChildren: Int = 64

    private var meter: ProgressMeter = ProgressMeter()
    private var sampledAt: ContinuousClock.Instant?
    private var pids: [String: Int32] = [:]
    private var progress: ServerProgress?
    /// The meter's count when it last showed no progress.
    private var idleBytes: UInt64 = 0

    /// To be called with each health check; samples at most once a second.
    mutating func measure(server: ServerFacts?, dataDirectory: String) -> ServerProgress? {
        guard server?.receiver?.status != "streaming" else {
            self = ProgressProbe()
            return nil
        }
        let now: ContinuousClock.Instant = .now
        let elapsed: Duration = sampledAt.map { now - $0 } ?? Self.interval
        guard elapsed >= Self.interval else { return progress }
        sampledAt = now
        // Crash recovery ends with a checkpoint, for which the startup process waits.
        let startup: Int32? = server?.isInRecovery == false ? nil : find(title: "startup", dataDirectory: dataDirectory)
        let checkpointer: Int32? = server?.isInRecovery == true ? nil : find(title: "checkpointer", dataDirectory: dataDirectory)
        var samples: [Int32: ProcessSample] = [:]
        for case let pid? in [startup, checkpointer] { samples[pid] = HostProcess(pid: pid).sample }
        let hasAdvanced: Bool = meter.record(samples: samples, elapsed: elapsed)
        if !hasAdvanced { idleBytes = meter.bytes }
        progress = hasAdvanced ? ServerProgress(isRecovery: startup != nil, bytes: meter.bytes - idleBytes) : nil
        return progress
    }

    private mutating func find(title: String, dataDirectory: String) -> Int32? {
        func matches(pid: Int32) -> Bool { ServerProcesses(pid: pid).title.hasPrefix(title) }
        if let known: Int32 = pids[title], matches(pid: known) { return known }
        let children: [Int32] = DataDirectory.postmasterPID(dataDirectory).flatMap { HostProcess(pid: $0).children } ?? []
        pids[title] = children.prefix(Self.maximumChildren).first(where: matches)
        return pids[title]
    }
}
