import ClusterModel

/// Tells whether a database still has all the code that a session may have run (PX15).
///
/// The catalog cannot say what a function did that has since been replaced or dropped, so a session needs a version from its beginning.
struct CodeVersion {
    /// One row. The statistics count every change, also of a function that came and went, but they can be 10 s late for another session's.
    /// The rows of `pg_proc` are current. PostgreSQL 14 would make each query wait for the statistics collector.
    private static let sql: String = """
        SELECT CASE WHEN current_setting('server_version_num')::int >= \(PostgresVersion.firstWithSharedStatistics.major * 10_000) THEN
            (SELECT sum(pg_stat_get_tuples_updated(c) + pg_stat_get_tuples_deleted(c)
              + pg_stat_get_xact_tuples_updated(c) + pg_stat_get_xact_tuples_deleted(c))::text
            FROM unnest('{pg_proc,pg_rewrite,pg_policy}'::regclass[]) c) ELSE '' END,
          concat(max(oid)), concat(sum(version)), concat(sum(version) FILTER (WHERE oid <= nullif($1::text, '')::oid))
        FROM (SELECT oid, hashtext(concat(oid, ' ', xmin)) AS version FROM pg_proc WHERE oid >= 16384) p
        """

    /// A checksum of the versions of all functions.
    let functions: [UInt8]

    /// How often a function, view or policy has been updated or deleted.
    private let changes: [UInt8]
    private let lastOID: [UInt8]
    /// The checksum without the functions that are newer than the version that the query was given.
    private let formerFunctions: [UInt8]

    /// nil unless `row` answers `query`.
    init?(row: [[UInt8]?]?) {
        guard let columns = row?.compactMap({ $0 }), columns.count == 4 else { return nil }
        (changes, lastOID, functions, formerFunctions) = (columns[0], columns[1], columns[2], columns[3])
    }

    /// One step of a transaction whose `search_path` is the catalog's.
    static func query(since former: CodeVersion? = nil) -> [Message] { ExtendedQuery.query(sql, parameters: [former?.lastOID ?? []]) }

    /// Whether code has at most been added. This version must be the answer to `query(since: former)`.
    func extends(_ former: CodeVersion) -> Bool { changes == former.changes && formerFunctions == former.functions }
}

/// Spares most logins of a storm the query for a `CodeVersion`: an earlier version is as safe as their own.
struct CodeVersionCache {
    final class Entry {
        /// nil until it has been read, and if that has failed.
        var version: CodeVersion?

        init(version: CodeVersion? = nil) { self.version = version }
    }

    /// Limit: for each database. Further sessions share the first version, and so count a change just before their login as a later one.
    private static let queriesPerPeriod: Int = 8
    private static let period: Duration = .seconds(1)

    private var began: ContinuousClock.Instant?
    private var databases: [String: (logins: Int, first: Entry)] = [:]

    /// - Returns: The first version of this period, and whether the session must read one, which it then offers as that.
    mutating func noteLogin(database: String, at now: ContinuousClock.Instant) -> (first: Entry, mustRead: Bool) {
        if began.map({ $0 + Self.period <= now }) != false { (began, databases) = (now, [:]) }
        let (logins, first): (Int, Entry) = databases[database] ?? (0, Entry())
        databases[database] = (logins + 1, first)
        return (first, logins < Self.queriesPerPeriod)
    }
}
