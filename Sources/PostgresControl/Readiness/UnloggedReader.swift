import ClusterModel
import Host

/// AG28: finds the unlogged relations that have data, in all databases.
///
/// The files decide, because they also answer for a stopped server and for a database that accepts no connections. SQL adds the names,
/// and the sequences whose change is still in shared buffers.
///
/// - Source: PostgreSQL manual, "The Initialization Fork".
actor UnloggedReader {
    private struct Listing {
        var stamp: FileStamp?
        var filenodes: [String]
        /// The next listing is due no earlier.
        var restsUntil: ContinuousClock.Instant
    }

    private struct Database: Equatable {
        /// Paths within the data directory.
        var filled: [String] = []
        var hasSequences: Bool = false
    }

    /// Limit: listings of a directory that keeps changing take at most this share of the time.
    private static let pauseFactor: Int = 50
    /// Limit: between two questions to a database whose files say the same.
    private static let namesInterval: Duration = .seconds(60)
    private static let sequenceInterval: Duration = .seconds(2)
    private static let statementTimeout: Duration = .seconds(2)
    /// Source: `SEQ_MAGIC` in PostgreSQL's `sequence.c`, which begins the last 8 bytes of the page.
    private static let sequenceMagic: [UInt8] = [0x17, 0x17]
    private static let largestPageBytes: Int = 32_768

    private let input: PostgresSettingsInput
    private let executor: QueueExecutor = QueueExecutor(label: "pgbastion.unlogged")
    private var listings: [String: Listing] = [:]
    private var named: [String: (files: Database, names: [String], at: ContinuousClock.Instant)] = [:]

    nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

    init(input: PostgresSettingsInput) { self.input = input }

    /// Of a server that was shut down cleanly; nil if there are none.
    func filledFiles() -> [String]? { Self.limited(scan(mayRest: false).values.flatMap(\.filled).sorted()) }

    /// Of a running primary, as `DATABASE.SCHEMA.NAME`; nil if there are none.
    func filledRelations() async -> [String]? {
        let databases: [String: Database] = scan(mayRest: true)
        named = named.filter { databases[$0.key] != nil }
        var found: [String] = []
        for (oid, files) in databases.sorted(by: { $0.key < $1.key }) where found.count <= UnloggedData.maximumNames {
            guard !files.filled.isEmpty || files.hasSequences else { continue }
            let interval: Duration =
                files.filled.isEmpty ? min(Self.sequenceInterval * databases.count, Self.namesInterval) : Self.namesInterval
            if named[oid].map({ $0.files != files || ContinuousClock.now - $0.at >= interval }) ?? true {
                let answer: [String] = await names(database: oid, files: files.filled)
                named[oid] = (files, answer.isEmpty ? files.filled : answer, .now)
            }
            found += named[oid]?.names ?? []
        }
        return Self.limited(found)
    }

    /// One more than is shown, so that a message can say that there are others.
    private static func limited(_ names: [String]) -> [String]? { names.isEmpty ? nil : Array(names.prefix(UnloggedData.maximumNames + 1)) }

    /// By the OID of each database that has unlogged relations.
    private func scan(mayRest: Bool) -> [String: Database] {
        let root: String = input.dataDirectory + "/"
        let version: String = "PG_\(DataDirectory.version(input.dataDirectory)?.major ?? 0)_"
        let tablespaces: [String] = Files.names(in: root + "pg_tblspc").flatMap { (space: String) -> [String] in
            Files.names(in: root + "pg_tblspc/" + space).filter { $0.hasPrefix(version) }.map { "pg_tblspc/\(space)/\($0)" }
        }
        var databases: [String: Database] = [:]
        var current: [String: Listing] = [:]
        for parent in ["base"] + tablespaces {
            for oid in Files.names(in: root + parent) where UInt32(oid) != nil {
                let directory: String = parent + "/" + oid
                let listing: Listing = list(directory: root + directory, known: listings[directory], mayRest: mayRest)
                current[directory] = listing
                for filenode in listing.filenodes { inspect(file: directory + "/" + filenode, into: &databases[oid, default: Database()]) }
            }
        }
        listings = current
        return databases
    }

    private func list(directory: String, known: Listing?, mayRest: Bool) -> Listing {
        let stamp: FileStamp? = FileStamp(directory)
        let began: ContinuousClock.Instant = .now
        if let known, known.stamp == stamp || (mayRest && began < known.restsUntil) { return known }
        let filenodes: [String] = Files.names(in: directory).filter { $0.utf8.last == UInt8(ascii: "t") && $0.hasSuffix("_init") }
            .map { String($0.dropLast("_init".count)) }
        // A second change within the resolution of the clock would leave the stamp as it is.
        let isSettled: Bool = stamp.map { Int64($0.seconds) + 1 < WallTime.now.seconds } ?? false
        let restsUntil: ContinuousClock.Instant = began + (ContinuousClock.now - began) * Self.pauseFactor
        return Listing(stamp: isSettled ? stamp : nil, filenodes: filenodes, restsUntil: restsUntil)
    }

    /// The initialization fork of a table is empty, and that of a sequence is its first state. An index has data only if its table has.
    private func inspect(file: String, into database: inout Database) {
        let path: String = input.dataDirectory + "/" + file
        guard let initial = FileStatus(of: path + "_init")?.size, let size = FileStatus(of: path)?.size, size > 0 else { return }
        guard initial > 0 else { return database.filled.append(file) }
        guard initial == size, size <= Self.largestPageBytes, let first = Self.sequenceState(path: path + "_init") else { return }
        database.hasSequences = true
        if Self.sequenceState(path: path) != first { database.filled.append(file) }
    }

    /// `last_value`, `log_cnt` and `is_called`; nil if the file is no sequence.
    private static func sequenceState(path: String) -> [UInt8]? {
        do {
            let tail: [UInt8] = Array(try Files.bytes(of: path).suffix(32))
            return tail.dropFirst(24).starts(with: sequenceMagic) ? Array(tail.prefix(17)) : nil
        } catch {
            // It has just been dropped.
            return nil
        }
    }

    /// Empty if the database does not answer. It takes no lock on a table.
    private func names(database oid: String, files: [String]) async -> [String] {
        let filenodes: String = files.compactMap { UInt32(Paths.name(of: $0)) }.map { "\($0)" }.joined(separator: ",")
        let question: String = """
            SELECT format('%I.%s.%I', current_database(), relnamespace::regnamespace, relname) FROM pg_class
            WHERE CASE WHEN relpersistence <> 'u' THEN false WHEN relfilenode = ANY ('{\(filenodes)}'::oid[]) THEN relkind <> 't'
              WHEN relkind = 'S' THEN pg_sequence_last_value(oid) IS NOT NULL END
            ORDER BY relkind DESC, 1 LIMIT \(UnloggedData.maximumNames + 1)
            """
        let sessions: DatabaseSessions = DatabaseSessions(parameters: LocalConnection.parameters(input, timeout: Self.statementTimeout))
        do {
            let lookup: String = "SELECT datname FROM pg_database WHERE oid = \(oid) AND datallowconn"
            let found: [SQLTable] = try await sessions.run(lookup, in: nil, purpose: "name a database", within: Self.statementTimeout)
            guard let name = found.first?.value else { return [] }
            return try await sessions.run(question, in: name, purpose: "name the unlogged relations", within: Self.statementTimeout)
                .first?.column ?? []
        } catch {
            return []
        }
    }
}
