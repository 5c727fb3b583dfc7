import ClusterModel
import Synchronization

/// SE6: makes counted checksum failures and the findings of `verify` an obstacle to a server's promotion, also while it is stopped.
final class DamageWatch: Sendable {
    private struct State: Sendable {
        let data: DataID
        var record: DamageRecord
        /// false while the file lacks something of `record`.
        var isRecorded: Bool = true
    }

    /// Limit: between two questions.
    private static let interval: Duration = .seconds(15)
    private static let timeout: Duration = .seconds(15)
    /// Limit: places in a message.
    private static let maximumNames: Int = 3
    /// The row of the shared catalogs has no name.
    private static let question: String = """
        SELECT coalesce('database "' || datname || '"', 'the shared catalogs'),
          to_char(checksum_last_failure AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.MS"Z"')
        FROM pg_stat_database WHERE checksum_failures > 0
        """

    private let input: PostgresSettingsInput
    private let check: BackgroundCheck = BackgroundCheck()
    private let state: Mutex<State?> = Mutex(nil)
    /// Held while the file is changed. The health check never waits for it.
    private let writing: Mutex<Void> = Mutex(())

    init(input: PostgresSettingsInput) { self.input = input }

    func complete(facts: inout PostgresFacts) {
        guard let data = facts.dataID else { return }
        if state.withLock({ $0?.data }) != data {
            let record: DamageRecord = DamageRecord(of: data, input: input)
            state.withLock { $0 = State(data: data, record: record) }
        }
        if facts.server != nil, facts.control?.hasChecksums == true {
            check.startIfDue(interval: Self.interval) { [self] in await ask(data: data) }
        }
        guard let record = state.withLock({ $0?.record }), record.places != nil || !record.databases.isEmpty else { return }
        let places: String = (record.places ?? record.databases).prefix(Self.maximumNames).joined(separator: ", ")
        let cause: String =
            record.places == nil
            ? "PostgreSQL has counted checksum failures in \(places), so its data are damaged"
            : "`pgbastion verify` has found damage in \(places)"
        let first: String = facts.server?.isInRecovery == false ? "switch over to an intact replica, then " : ""
        let message: String = "\(cause); \(first)run `pgbastion node reinit \(input.nodeName) --method basebackup`"
        var readiness: Readiness = facts.readiness ?? Readiness()
        readiness.problems.append(Readiness.Problem(message: message, blocksRestart: false, blocksPromotion: true))
        facts.readiness = readiness
    }

    func note(places: [String], needingAmcheck databases: [String], of data: DataID) throws(BastionError) {
        try change(data) { record in
            record.places = Array(Set(places).sorted().prefix(Self.maximumNames))
            record.needAmcheck = Set(databases).union(record.needAmcheck ?? [])
        }
    }

    /// Ends the obstacle, unless the server has counted a failure since `start`, or amcheck could not look at what it had found.
    func noteIntact(_ data: DataID, since start: WallTime, withoutAmcheck databases: [String]) async throws(BastionError) {
        let counters: [[String?]] = try await readCounters()
        try change(data) { record in
            guard record.needAmcheck?.isDisjoint(with: databases) ?? true else { return }
            (record.databases, record.places, record.needAmcheck, record.verifiedAt) = ([], nil, nil, start.preciseText)
            Self.add(counters: counters, to: &record)
        }
    }

    private func readCounters() async throws(BastionError) -> [[String?]] {
        let sessions: DatabaseSessions = DatabaseSessions(parameters: LocalConnection.parameters(input, timeout: Self.timeout))
        return try await sessions.run(Self.question, in: nil, purpose: "read the checksum failures", within: Self.timeout).first?.rows ?? []
    }

    private static func add(counters: [[String?]], to record: inout DamageRecord) {
        let verified: WallTime? = record.verifiedAt.flatMap { WallTime(parsing: $0) }
        let counted: [String] = counters.compactMap { (row: [String?]) -> String? in
            if let verified, let text = row.last ?? nil, let last = WallTime(parsing: text), last < verified { return nil }
            return row.first ?? nil
        }
        record.databases = Set(record.databases + counted).sorted()
    }

    private func ask(data: DataID) async {
        do throws(BastionError) {
            let counters: [[String?]] = try await readCounters()
            try change(data) { Self.add(counters: counters, to: &$0) }
        } catch {
            // The readiness check reports a server that refuses sessions. On a full disk, the next question writes the record.
            return
        }
    }

    /// Does nothing if the node has other data by now.
    private func change(_ data: DataID, edit: (inout DamageRecord) -> Void) throws(BastionError) {
        try writing.withLock { (_) throws(BastionError) in
            // Read each time, because a rewind extends it.
            let stored: DamageRecord = DamageRecord(of: data, input: input)
            guard let known = state.withLock({ $0 }), known.data == data else { return }
            var record: DamageRecord = known.isRecorded ? stored : known.record
            edit(&record)
            let changed: State = State(data: data, record: record, isRecorded: record == stored)
            state.withLock { if $0?.data == data { $0 = changed } }
            guard record != stored else { return }
            try record.write(input: input)
            state.withLock { $0?.isRecorded = true }
        }
    }
}
