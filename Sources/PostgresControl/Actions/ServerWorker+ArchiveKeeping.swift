import ClusterModel

/// D46: WAL that no archiver will take any more, because its server is not the primary now, or is gone.
///
/// PostgreSQL archives on the primary alone, and only what that wrote itself. Beside the running server, and until the archive has all of
/// it: what a former primary could not archive before it became a replica or was replaced, and what a lost one may have taken with it.
extension ServerWorker {
    /// The first checkpoint after a promotion would remove the segments that `archiveInherited` is about to look for.
    func keptForArchive(_ settings: ManagedSettings) throws(BastionError) -> [String: String] {
        let command = settings.parameters["restore_command"] ?? input.methodRestoreCommand ?? ""
        guard !command.isEmpty, !OperatorSettings.mention(["wal_keep_size"], in: try layout().configFile) else { return [:] }
        return ["wal_keep_size": "128MB"]
    }

    private static let respite = Duration.seconds(2)
    private static let betweenTries = Duration.seconds(60)

    /// Does nothing when nothing is left, or somebody is at it.
    func keepArchiving() {
        guard archiving == nil, hasLeftovers() else { return }
        archiving = Task {
            // A change of roles needs the processor more.
            await self.pause(ServerWorker.respite)
            while await self.isSomethingLeft() { await self.pause(ServerWorker.betweenTries) }
            self.archiving = nil
        }
    }

    private func hasLeftovers() -> Bool {
        do throws(BastionError) {
            if inheritsArchive { return true }
            if try DurableFiles.list(input.unarchivedWAL)?.isEmpty == false { return true }
            return DurableFiles.exists(input.standbySignal) ? try !readySegments().isEmpty : false
        } catch {
            return false
        }
    }

    private func isSomethingLeft() async -> Bool {
        do throws(BastionError) {
            guard let layout = try await archivingLayout(), await !hasArchiveModule(layout) else { return giveUp() }
            let command = try await configured("archive_command", layout)
            guard !command.isEmpty, command != "(disabled)" else { return giveUp() }
            // With `always` a replica's own archiver does it.
            if DurableFiles.exists(input.standbySignal), try await configured("archive_mode", layout) == "on",
                !(try readySegments().isEmpty)
            {
                try await archiveReadySegments(JobReporter(kind: "archive") { _ in })
            }
            let shell = try await archiveShell()
            for name in try DurableFiles.list(input.unarchivedWAL) ?? [] {
                let path = input.unarchivedWAL + "/" + name
                let isDone = try await shell.archive(name, at: path, command).succeeded
                guard isDone ? true : try await shell.look(for: name, like: path) == .same else { return true }
                try DurableFiles.remove(path)
            }
            if inheritsArchive { inheritsArchive = try await !archiveInherited(shell, command) }
            return hasLeftovers()
        } catch {
            // The data directory was replaced meanwhile, or a disk is full: later.
            return hasLeftovers()
        }
    }

    /// This server has no command for it.
    private func giveUp() -> Bool {
        inheritsArchive = false
        return false
    }

    /// A new primary looks whether the archive has its predecessor's last segments. It got every one of them, and the predecessor may never
    /// come back. Numbers that were only reserved are archived as well: recovery from the archive stops at the first one that is missing.
    ///
    /// - Returns: false when it has to be tried again.
    private func archiveInherited(_ shell: ArchiveShell, _ command: String) async throws(BastionError) -> Bool {
        guard try input.restoreCommand() != nil, !DurableFiles.exists(input.standbySignal),
            let bytes = await reader.controlData()?.segmentBytes
        else { return true }
        let current = try await query("SELECT pg_walfile_name(pg_current_wal_lsn())", "ask for the present WAL file").value ?? ""
        guard let own = WALSegment(name: current, segmentBytes: bytes)?.timeline,
            let parent = try TimelineHistoryFile.read(own, in: input.walDirectory).last
        else { return true }
        let names = try DurableFiles.list(input.walDirectory) ?? []
        let segments = names.filter { name in
            guard let segment = WALSegment(name: name, segmentBytes: bytes) else { return false }
            return segment.timeline == parent.timeline && segment.number < parent.switchPoint.rawValue / bytes
        }
        // The parent too: a point-in-time recovery began it without archiving.
        let reserved = names.filter { TimelineHistoryFile.timeline(ofFile: $0).map { $0 >= parent.timeline && $0 < own } ?? false }
        var missing = Array(segments[(try await firstMissing(of: segments, shell))...])
        for name in reserved where try await shell.look(for: name, like: input.walDirectory + "/" + name) == .nothing {
            missing.append(name)
        }
        for name in missing where DurableFiles.exists(input.walDirectory + "/" + name) {
            guard try await shell.archive(name, at: "pg_wal/" + name, command).succeeded else { return false }
        }
        return true
    }

    /// An archiver goes from the oldest to the newest, so everything before the first missing one is there.
    private func firstMissing(of segments: [String], _ shell: ArchiveShell) async throws(BastionError) -> Int {
        var (low, high) = (0, segments.count)
        while low < high {
            let middle = (low + high) / 2
            let isThere = try await shell.look(for: segments[middle], like: input.walDirectory + "/" + segments[middle]) != .nothing
            if isThere { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
