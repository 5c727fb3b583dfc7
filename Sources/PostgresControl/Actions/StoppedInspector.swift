import ClusterModel
import Host

/// Reads the control file and the WAL without starting the server.
actor StoppedInspector: ServerComponent {
    let server: LocalServer
    nonisolated var unownedExecutor: UnownedSerialExecutor { server.executor.asUnownedSerialExecutor() }

    init(server: LocalServer) { self.server = server }

    /// AG18: what the files of the stopped server say. Crash recovery is not started.
    func inspectStopped() async throws(BastionError) -> StoppedServer {
        try requireStopped()
        guard let control = await reader.controlData() else {
            throw BastionError(.failed, "could not read the control file of \"\(input.dataDirectory)\"")
        }
        let file = control.file
        let end = try await endOfWAL(control)
        var stopped = StoppedServer(
            control: file, end: end, isCleanShutdown: file.state == .shutDown || file.state == .shutDownInRecovery,
            wasStandby: file.wasStandby, history: try TimelineHistoryFile.read(end.timeline, in: input.walDirectory))
        stopped.hasBackupLabel = Files.exists(input.dataDirectory + "/backup_label")
        let slots = try SlotFile.all(in: input.dataDirectory).compactMap { name, file in
            file?.isLogical == true ? (name, file?.confirmed ?? .zero) : nil
        }
        if !slots.isEmpty { stopped.slots = Dictionary(slots) { first, _ in first } }
        if file.wasStandby { stopped.applyDelay = try applyDelay() }
        let recovers: Bool = ["standby.signal", "recovery.signal", "backup_label"].contains { Files.exists(input.dataDirectory + "/" + $0) }
        if file.state == .shutDown, !recovers { stopped.unloggedFiles = await reader.unlogged.reader.filledFiles() }
        return stopped
    }

    /// From the files, because a failover may be waiting, and `postgres -C` would start a process.
    private func applyDelay() throws(BastionError) -> String? {
        let files: [String] = [try layout().configFile, input.settingsFile, input.dataDirectory + "/postgresql.auto.conf"]
        let value: String? = files.flatMap { OperatorSettings.entries(of: ["recovery_min_apply_delay"], in: $0) }.last?.value
        return value?.contains { $0.isNumber && $0 != "0" } == true ? value : nil
    }

    /// The server may run.
    func isShutdownCheckpoint(endingAt end: WALPosition) async throws(BastionError) -> Bool {
        guard let bytes = await reader.controlData()?.segmentBytes else {
            throw BastionError(.failed, "could not read the control file of \"\(input.dataDirectory)\"")
        }
        let lookup: TimelineLookup = try TimelineLookup(directory: input.walDirectory, segmentBytes: bytes)
        return try await WALEnd(programs: programs, walDirectory: input.walDirectory, segmentBytes: bytes, lookup: lookup)
            .isShutdownCheckpoint(endingAt: end)
    }

    func endOfWAL(_ control: ControlData) async throws(BastionError) -> WALPosition {
        let file = control.file
        let lookup = try TimelineLookup(directory: input.walDirectory, segmentBytes: control.segmentBytes)
        let reader = WALEnd(programs: programs, walDirectory: input.walDirectory, segmentBytes: control.segmentBytes, lookup: lookup)
        if file.state == .shutDown {
            let end = try await reader.end(ofShutdownAt: file.checkpointLSN, timeline: file.timeline)
            return WALPosition(timeline: file.timeline, lsn: end)
        }
        var timeline = file.timeline
        var start = file.checkpointLSN
        // What recovery needed at least is there, and is a place where a record begins.
        if file.minimumRecoveryTimeline >= timeline, file.minimumRecoveryLSN > start {
            timeline = file.minimumRecoveryTimeline
            start = file.minimumRecoveryLSN
        }
        // A standby may have received a newer timeline than it replayed; an old primary has only its own.
        let newest = file.wasStandby ? try lookup.timeline(at: LSN(UInt64.max), reached: timeline) : timeline
        while true {
            let end = try await lastEnd(reader, control, from: start, timeline, newest)
            if let end { return end }
            guard start > file.redoLSN else { break }
            start = file.redoLSN
        }
        // Nothing after the point that recovery reached: that point is the end.
        if file.minimumRecoveryLSN > .zero {
            return WALPosition(timeline: file.minimumRecoveryTimeline, lsn: file.minimumRecoveryLSN)
        }
        throw BastionError(
            .corrupt, "could not find the end of WAL in \"\(input.walDirectory)\"",
            detail: "no valid record after \(file.redoLSN) on timeline \(file.timeline)")
    }

    /// Newest timeline first: its last record, unless that lies before the timeline began.
    private func lastEnd(
        _ reader: WALEnd, _ control: ControlData, from start: LSN, _ oldest: TimelineID,
        _ newest: TimelineID
    ) async throws(BastionError) -> WALPosition? {
        var timeline = newest
        while timeline > oldest, let parent = try TimelineHistoryFile.read(timeline, in: input.walDirectory).last {
            // The first segment of a timeline begins with a copy of its parent's records.
            let segmentStart = LSN(parent.switchPoint.rawValue / control.segmentBytes * control.segmentBytes)
            let from = max(segmentStart, LSN(1))
            if let end = try await reader.lastEnd(from: from, timeline: timeline),
                end > parent.switchPoint
            {
                return WALPosition(timeline: timeline, lsn: end)
            }
            timeline = parent.timeline
        }
        return try await reader.lastEnd(from: start, timeline: oldest)
            .map { WALPosition(timeline: oldest, lsn: $0) }
    }
}

extension ControlFile {
    /// It last ran as a standby.
    var wasStandby: Bool {
        switch state {
        case .shutDownInRecovery, .inArchiveRecovery: true
        case .shutDown, .inProduction, .shuttingDown: false
        case .startingUp, .inCrashRecovery: minimumRecoveryLSN > .zero
        }
    }
}
