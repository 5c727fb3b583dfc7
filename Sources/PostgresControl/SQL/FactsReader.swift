import ClusterModel
import Glibc
import Host

/// Reads the facts of one server: SQL when it answers, else the control file. Blocking calls stay on its own queue.
actor FactsReader {
    private let input: PostgresSettingsInput
    private let session: SQLSession
    private let look: ServerLook
    private let programs: ProgramRunner
    private let probe: StorageProbe
    private let executor: QueueExecutor
    nonisolated let access: AccessWatch
    nonisolated let unlogged: UnloggedWatch
    /// By the stamp of `PG_VERSION`, which a major upgrade replaces.
    private var knownData: (stamp: FileStamp, data: DataVersion)?
    private var control: (stamp: FileStamp, data: ControlData)?
    private var histories: [TimelineID: [TimelineSwitch]] = [:]
    private var postmasterWatch = PostmasterWatch()
    private var operatorsValues: (readAt: String, values: OperatorSettings.CommandLineValues)?
    private var roleCheck: RoleCheck = RoleCheck()
    private var query: (version: PostgresVersion, query: FactsQuery)?
    /// What the server said last, and what it means: an idle server says the same each time.
    private var understood: (tables: [SQLTable], answer: FactsQuery.Answer)?
    private var settings: (generation: [String?], table: SQLTable)?
    private var identity: (stamp: FileStamp, value: DataIdentity)?
    private var adopted: (stamp: FileStamp, value: AdoptedConfiguration?)?

    nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

    /// - Parameter executor: That of `session` and `look` as well.
    init(
        input: PostgresSettingsInput, executor: QueueExecutor, session: SQLSession, look: ServerLook, programs: ProgramRunner,
        probe: StorageProbe
    ) {
        self.executor = executor
        self.look = look
        self.input = input
        self.session = session
        self.programs = programs
        self.probe = probe
        access = AccessWatch(input: input)
        unlogged = UnloggedWatch(input: input)
    }

    /// Read once for each reload.
    private func ownValues(readAt: String, version: PostgresVersion) -> OperatorSettings.CommandLineValues {
        if let known = operatorsValues, known.readAt == readAt { return known.values }
        let values = OperatorSettings.commandLineValues(layout: ConfigurationLayout(input, major: version.major), input: input)
        operatorsValues = (readAt, values)
        return values
    }

    func read() async -> PostgresFacts {
        var facts = PostgresFacts(dataDirectory: DataDirectory.state(input.dataDirectory))
        do {
            facts.upgrade = try UpgradeJournal.read(input: input)?.progress
            let marker = try JobMarker.read(input.markerFile)
            facts.unfinishedJob = marker?.job
            if marker?.isComplete == true, marker?.method != nil { facts.needsArchive = true }
            facts.dataID = try dataID(facts.dataDirectory, hasRunningJob: marker?.isComplete == false)
        } catch {
            // An unreadable marker is as good as an unfinished job: the directory must not be started.
            facts.unfinishedJob = .unreadable
        }
        if facts.dataDirectory == .present { await readServer(into: &facts) } else { probe.disable() }
        await look.complete(&facts)
        await unlogged.complete(facts: &facts)
        if let server = facts.server { access.slotReaders.startIfDue(server: server) }
        return facts
    }

    /// `pg_controldata` of the stopped server, kept as long as the file does not change; nil when it cannot be read.
    func controlData() async -> ControlData? {
        guard let stamp = FileStamp(input.dataDirectory + "/global/pg_control") else { return nil }
        if let control, control.stamp == stamp { return control.data }
        do {
            let result = try await programs.run("pg_controldata", [input.dataDirectory], within: .seconds(3))
            guard result.succeeded else { return nil }
            let data = try ControlData(result.text)
            control = (stamp, data)
            return data
        } catch {
            return nil
        }
    }

    private func readServer(into facts: inout PostgresFacts) async {
        facts.data = dataVersion()
        guard let version = facts.data.map({ PostgresVersion(major: $0.major) }) ?? DataDirectory.version(input.dataDirectory) else {
            return
        }
        if let postmaster = DataDirectory.postmasterPID(input.dataDirectory) {
            probe.enable()
            // Before the check, so that the time counts in which it is not answered.
            _ = postmasterWatch.look(postmaster, input)
            defer { facts.stoppedMilliseconds = postmasterWatch.look(postmaster, input) }
            do {
                let answer = try await ask(query(for: version))
                facts.control = answer.control
                input.filesReadAt.value = answer.filesReadAt
                var server: ServerFacts = try completed(answer, version: version)
                server.insufficientSettings = await insufficientSettings(of: server)
                server.roleProblems = await roleProblems(of: server)
                await access.update(
                    readAt: answer.filesReadAt, offersTLS: server.encryption?.isOn == true, version: version, session: session)
                facts.server = server
                input.starts.succeed()
                return
            } catch let failure as SQLFailure {
                facts.sqlError = failure.message
            } catch {
                facts.sqlError = "\(error)"
            }
        } else {
            probe.disable()
            await session.close()
            facts.refusal = input.starts.refusal(input: input)
            facts.sqlError = facts.refusal?.reason ?? "the server does not run"
            if facts.unfinishedJob == nil { access.updateStopped(version: version) }
        }
        facts.control = await controlData()?.file
    }

    /// D58: PostgreSQL writes the primary's values into the control file before it pauses, which distinguishes an operator's pause.
    private func insufficientSettings(of server: ServerFacts) async -> [String]? {
        guard server.isReplayPaused, let running = server.commandLineValues, let control = await controlData() else { return nil }
        let names: [String] = PostmasterCommand.insufficientSettings(running: running, control: control)
        return names.isEmpty ? nil : names
    }

    private func roleProblems(of server: ServerFacts) async -> [String]? {
        guard !server.isInRecovery else {
            roleCheck = RoleCheck()
            return nil
        }
        guard roleCheck.begin(transactions: server.transactions, now: .now) else { return roleCheck.problems }
        do {
            guard let secrets = try SecretStore(input: input).load() else { return nil }
            let tables: [SQLTable] = try await session.run(RoleCheck.query(input: input), within: .milliseconds(500))
            let isKnown: Bool = roleCheck.problems != nil
            roleCheck.finish(tables: tables, secrets: secrets, input: input)
            // Privileges are granted per database, and this session may still be in a fallback database.
            if !isKnown, roleCheck.problems != nil { await session.close() }
        } catch {
            // This must not fail the health check. It is repeated after one interval.
            roleCheck = RoleCheck()
        }
        return roleCheck.problems
    }

    private func ask(_ query: FactsQuery) async throws(SQLFailure) -> FactsQuery.Answer {
        let tables: [SQLTable]
        do {
            tables = try await fetch(query: query)
        } catch {
            // 55000: recovery ended between two functions of the batch; asked again it is consistent.
            guard error.state == "55000" else { throw error }
            tables = try await fetch(query: query)
        }
        if let understood, understood.tables == tables { return understood.answer }
        let answer = try query.read(tables)
        understood = (tables, answer)
        return answer
    }

    /// The tables of `batchWithSettings`; the last one is read again only after a reload or a new connection.
    private func fetch(query: FactsQuery) async throws(SQLFailure) -> [SQLTable] {
        let deadline: Deadline = .after(input.healthTimeout)
        if let known = settings {
            let tables: [SQLTable] = try await session.run(query.batch, preparation: query.preparation, within: input.healthTimeout)
            if FactsQuery.settingsGeneration(of: tables) == known.generation { return tables + [known.table] }
            settings = nil
        }
        let remaining: Duration = .milliseconds(Int64(deadline.remainingMilliseconds))
        let tables: [SQLTable] = try await session.run(query.batchWithSettings, preparation: query.preparation, within: remaining)
        if let generation = FactsQuery.settingsGeneration(of: tables), let table = tables.last { settings = (generation, table) }
        return tables
    }

    private func query(for version: PostgresVersion) -> FactsQuery {
        if let query, query.version == version { return query.query }
        let new = FactsQuery(version: version, replicationUser: input.replicationUser)
        query = (version, new)
        return new
    }

    private func completed(_ answer: FactsQuery.Answer, version: PostgresVersion) throws(BastionError) -> ServerFacts {
        var server = answer.server
        let waiting = PostmasterCommand.differences(of: answer.foreign, input: input, version: version)
        if !waiting.isEmpty {
            server.pendingRestartSettings = Set((server.pendingRestartSettings ?? []) + waiting).sorted()
            server.pendingRestart = true
        }
        let adopted = try adoptedConfiguration()
        server.commandLineWanted = try CommandLineFile.next(
            input, version: version,
            adopted: AdoptedConfiguration.settings(adopted, own: ownValues(readAt: answer.filesReadAt, version: version)))
        if server.isInRecovery {
            server.foundInRecovery = adopted?.foundInRecovery
            let position = max(server.receivedLSN ?? .zero, server.replayedLSN ?? .zero)
            let reached = max(
                server.receiver?.timeline ?? TimelineID(0), answer.control.timeline,
                answer.control.minimumRecoveryTimeline)
            let lookup = try TimelineLookup(directory: input.walDirectory, segmentBytes: answer.segmentBytes)
            server.timeline = try lookup.timeline(at: position, reached: reached)
            server.blockedTimeline = try lookup.blockedTimeline(after: server.timeline)
        }
        server.history = try history(of: server.timeline)
        return server
    }

    private func adoptedConfiguration() throws(BastionError) -> AdoptedConfiguration? {
        guard let stamp = FileStamp(input.adoptedFile) else { return nil }
        if let adopted, adopted.stamp == stamp { return adopted.value }
        let value = try AdoptedConfiguration.read(input.adoptedFile)
        adopted = (stamp, value)
        return value
    }

    private func history(of timeline: TimelineID) throws(BastionError) -> [TimelineSwitch] {
        if let known = histories[timeline] { return known }
        let history = try TimelineHistoryFile.read(timeline, in: input.walDirectory)
        // Kept only when the file was there: its contents never change afterwards.
        if !history.isEmpty { histories[timeline] = history }
        return history
    }

    private func dataVersion() -> DataVersion? {
        guard let stamp = FileStamp(input.dataDirectory + "/PG_VERSION") else { return nil }
        if knownData?.stamp != stamp { knownData = DataDirectory.dataVersion(input.dataDirectory).map { (stamp, $0) } }
        return knownData?.data
    }

    /// A directory that somebody else put there gets an id when it is first seen.
    private func dataID(_ state: DataDirectoryState, hasRunningJob: Bool) throws(BastionError) -> DataID? {
        guard state == .present, !hasRunningJob, let inode = FileStamp(input.dataDirectory)?.inode else {
            return hasRunningJob ? try DataIdentity.read(input.dataIDFile)?.id : nil
        }
        let stamp = FileStamp(input.dataIDFile)
        if let known = self.identity, known.stamp == stamp, known.value.inode == inode { return known.value.id }
        var identity = try DataIdentity.read(input.dataIDFile) ?? .drawn()
        if let stamp { self.identity = (stamp, identity) }
        if identity.inode == inode { return identity.id }
        if identity.inode != nil { identity = .drawn() }
        identity.inode = inode
        // The facts are read before anything else is done on a node that is new.
        try DurableFiles.makeDirectory(input.ownDirectory)
        // The directory may have been moved to another disk, with its damaged pages.
        try DamageRecord.extend(to: identity.id, input: input)
        try identity.write(input.dataIDFile)
        return identity.id
    }
}
