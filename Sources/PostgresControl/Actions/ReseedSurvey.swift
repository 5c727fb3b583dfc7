import ClusterModel
import DataCore
import Glibc
import Host

/// Collects the facts of a `ReseedPlan` without changing anything, for a clone and for its dry run.
///
/// Each instance has its own queue: measuring a large data directory takes long, and no action may wait for a dry run (D34).
actor ReseedSurvey {
    struct Findings: Sendable {
        var facts: ReseedFacts
        var job: CloneJob
        let methods: [CopyMethod]
        /// See `SourceServer.relationBytes`.
        var relationBytes: [String: UInt64] = [:]

        func plan() throws(BastionError) -> ReseedPlan {
            do { return try ReseedPlan(facts: facts) } catch {
                let code: ErrorCode =
                    switch error.cause {
                    case .noMethod: .invalidConfiguration
                    case .sourceUnavailable: .unavailable
                    case .noSpace: .preconditionFailed
                    }
                throw BastionError(code, error.message, detail: error.detail, hint: error.hint)
            }
        }
    }

    private let input: PostgresSettingsInput
    private let executor: QueueExecutor = QueueExecutor(label: "pgbastion.survey")
    nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

    init(input: PostgresSettingsInput) { self.input = input }

    /// - Parameter id: Names the directories of the copy.
    func findings(source: PostgresEndpoint, slot: String?, keepOldSeconds: UInt64?, id: String) async throws(BastionError) -> Findings {
        let place: DataPlace = DataPlace(input.dataDirectory)
        let former: JobMarker? = try JobMarker.read(input.markerFile)
        var facts: ReseedFacts = ReseedFacts(node: "\(input.nodeName)", dataDirectory: place.path, now: WallTime.now.seconds)
        facts.isMountPoint = place.isFixed
        facts.keepOldSeconds = try Quarantine(input).keepSeconds(requested: keepOldSeconds, after: former)
        let configured: [CopyMethod] = CopyMethod.order(input.copyMethods)
        var available: [ReseedFacts.Method] = []
        for method in configured {
            let missing: String? = try await CopyTool.missingProgram(of: method, input: input)
            available.append(ReseedFacts.Method(name: method.name, missingProgram: missing))
        }
        facts.methods = ReseedFacts.Method.toTry(available, afterFailureOf: former?.isComplete == true ? former?.method : nil)
        let job: CloneJob = CloneJob(source: source, slot: slot, id: id, target: place.aside("clone-" + id))
        var found: Findings = Findings(facts: facts, job: job, methods: Array(configured.suffix(facts.methods.count)))
        let known: [OutsidePlace] = try knownPlaces(of: place)
        let server: SourceServer = SourceServer(endpoint: source, input: input)
        do {
            _ = try await server.history()
            found.job.disks = try await disks(for: job, known: known, place: place)
            // Another cluster need not let us ask more.
            if !source.isOutside {
                let usable: [String] = facts.methods.filter { $0.missingProgram == nil }.map(\.name)
                if let slot, configured.allSatisfy({ $0.isBaseBackup || !usable.contains($0.name) }) {
                    try await server.require(slot: slot)
                }
                if let bytes = await server.relationBytes() {
                    found.relationBytes = bytes
                    found.job.copyBytes = bytes.values.reduce(0, +)
                }
            }
        } catch {
            found.facts.sourceError = error.message + (error.detail.map { ": \($0)" } ?? "")
        }
        return try remeasured(found, copyBytes: found.job.copyBytes)
    }

    /// With the disks as they are now.
    func remeasured(_ earlier: Findings, copyBytes: UInt64?) throws(BastionError) -> Findings {
        let place: DataPlace = DataPlace(input.dataDirectory)
        let quarantine: Quarantine = Quarantine(input)
        var found: Findings = earlier
        var usage: DiskUsage = DiskUsage()
        usage.add(directory: Paths.parent(of: found.job.target), copyBytes: found.relationBytes["", default: 0])
        for disk in found.job.disks {
            usage.add(
                directory: disk.place.path, copyBytes: found.relationBytes[Paths.name(of: disk.place.name), default: 0],
                isTablespaceOfUnknownSize: found.relationBytes.isEmpty && disk.place.name != "pg_wal")
        }
        found.facts.copyBytes = copyBytes
        found.facts.hasCurrentData = DataDirectory.state(place.path) == .present
        found.facts.unfinishedCopies = try place.unfinishedCopies(on: knownPlaces(of: place))
        found.facts.quarantined = []
        found.facts.fileSystems = usage.fileSystems(currentBytes: [:], reclaimedBytes: [:])
        guard CopySpace.isShort(facts: found.facts) else { return found }
        // Only in a mount point can the plan delete old data, so only there is it worth walking through.
        let current: [String: UInt64] = place.isFixed ? usage.bytes(of: try currentEntries(of: place)) : [:]
        for old in try quarantine.entries() {
            let bytes: [String: UInt64] = place.isFixed ? usage.bytes(of: try quarantine.parts(of: old.path) + [old.path]) : [:]
            found.facts.quarantined.append(ReseedFacts.Quarantined(data: old, bytes: bytes))
        }
        found.facts.fileSystems = usage.fileSystems(currentBytes: current, reclaimedBytes: usage.bytes(of: found.facts.unfinishedCopies))
        return found
    }

    /// The disks for WAL and tablespaces that this node has are used again. A new tablespace gets the path it has on the
    /// source, or one beside it when that is taken: then the source is on this machine.
    private func disks(for job: CloneJob, known: [OutsidePlace], place: DataPlace) async throws(BastionError) -> [CloneJob.Disk] {
        var disks: [CloneJob.Disk] = known.filter { $0.name == "pg_wal" }.map { job.disk($0, sourcePath: nil) }
        guard !job.source.isOutside else {
            // `pg_basebackup` uses the same places, or says that it cannot.
            return disks + known.filter { $0.name != "pg_wal" }.map { job.disk($0, sourcePath: $0.path) }
        }
        for (oid, path) in try await SourceServer(endpoint: job.source, input: input).tablespaces() {
            let name: String = "pg_tblspc/" + oid
            let isFree: Bool = DataDirectory.state(path) != .present
            let fresh: String = isFree ? path : ClonePlace.beside(path, for: "\(Paths.name(of: place.path)).clone-\(job.id)")
            disks.append(job.disk(known.first { $0.name == name } ?? OutsidePlace(name: name, path: fresh), sourcePath: path))
        }
        return disks
    }

    /// Of the data directory, or of the newest one that was moved aside when there is none.
    private func knownPlaces(of place: DataPlace) throws(BastionError) -> [OutsidePlace] {
        let present: [OutsidePlace] = try OutsidePlace.all(of: place.path)
        guard DataDirectory.state(place.path) != .present, let old = try place.quarantined().last else { return present }
        return try present + OutsidePlace.all(of: old).filter { known in !present.contains { $0.name == known.name } }
    }

    private func currentEntries(of place: DataPlace) throws(BastionError) -> [String] {
        let names: [String] = (try Files.list(place.path) ?? []).filter { !DataPlace.isNothing($0) }
        var paths: [String] = names.map { place.path + "/" + $0 }.filter { !MountPoints.isPoint($0) }
        for disk in try OutsidePlace.all(of: place.path) { paths += try disk.contents(of: place.path) }
        return paths
    }
}
