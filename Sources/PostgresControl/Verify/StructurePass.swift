import ClusterModel

/// Checks tables and B-tree indexes with amcheck, in the databases that have it.
///
/// It calls the functions that `pg_amcheck` calls. That program cannot be throttled, and does not tell a recovery conflict from damage.
struct StructurePass: Sendable {
    struct Coverage: Sendable {
        /// The databases without amcheck.
        var lacking: [String] = []
        var lacksRelation: Bool = false
    }

    /// What the failure of a check means.
    enum Meaning: Sendable {
        case damage
        /// A lock, a recovery conflict or a truncation was in the way.
        case conflict
        case other

        init(_ failure: SQLFailure) {
            switch failure.state ?? "" {
            case "XX001", "XX002": self = .damage
            // The same states are those of a library that is not installed.
            case "58P01", "58030": self = failure.message.contains(/could not (open file|read block)/) ? .damage : .other
            case "40001", "40P01", "55P03", "22023": self = .conflict
            default: self = .other
            }
        }
    }

    private struct Relation: Sendable {
        let oid: UInt32
        /// Without a problem.
        let finding: Verification.Finding
    }

    /// Limit: of one statement, so that a table is throttled and no snapshot is held for long.
    private static let blocksPerStep: UInt64 = 1024
    /// Limit: an index is checked by one statement.
    private static let timeout: Duration = .seconds(24 * 3600)
    /// Limit: databases in a message.
    private static let maximumNames: Int = 5
    /// `verify_heapam` came with version 1.3.
    private static let inventory: String = """
        SELECT extnamespace::regnamespace FROM pg_extension WHERE extname = 'amcheck' AND extversion NOT IN ('1.0', '1.1', '1.2');
        SELECT c.oid, \(PageNames.kindAndName) JOIN pg_am a ON a.oid = c.relam
        WHERE (c.relpersistence = 'p' OR c.relpersistence = 'u' AND NOT pg_is_in_recovery())
          AND (c.relkind IN ('r', 'm', 't') AND a.amname = 'heap' OR c.relkind = 'i' AND a.amname = 'btree'
            AND EXISTS (SELECT FROM pg_index WHERE indexrelid = c.oid AND indisvalid AND indisready AND indislive))
          AND EXISTS (SELECT FROM pg_extension WHERE extname = 'amcheck')
        ORDER BY c.oid
        """

    let verifier: Verifier
    let layout: PageLayout

    func run(result: inout Verification) async throws(BastionError) -> Coverage {
        var coverage: Coverage = Coverage()
        var count: Int = 0
        for database in try await verifier.sessions.names() {
            try await verifier.pace(bytes: 0, since: .now)
            do throws(BastionError) {
                let tables: [SQLTable] = try await verifier.sessions.run(Self.inventory, in: database, purpose: "list the relations")
                guard let schema = tables.first?.value else {
                    coverage.lacking.append(database)
                    continue
                }
                let relations: [Relation] = (tables.last?.rows ?? []).compactMap { Self.relation(row: $0, database: database) }
                let skipped: Int = try await check(relations, in: database, schema: schema, result: &result)
                count += relations.count - skipped
                if skipped > 0 { coverage.lacksRelation = true }
            } catch {
                if try await verifier.hasDatabase(database) { result.fail(error) }
            }
        }
        if count > 0 { result.checked.append("the structure of \(count) tables and B-tree indexes, by amcheck") }
        let lacking: [String] = coverage.lacking.map { "\"\($0)\"" }
        guard !lacking.isEmpty else { return coverage }
        let more: String = lacking.count > Self.maximumNames ? " and \(lacking.count - Self.maximumNames) more databases" : ""
        result.leaveOut(
            "the structure of tables and indexes in \(lacking.prefix(Self.maximumNames).joined(separator: ", "))\(more); "
                + "run `CREATE EXTENSION amcheck` there on the primary, or update that extension")
        return coverage
    }

    private static func relation(row: [String?], database: String) -> Relation? {
        guard row.count == 3, let oid = row[0].flatMap({ UInt32($0) }), let name = row[2] else { return nil }
        let kind: Verification.Finding.Kind = row[1] == "index" ? .index : .table
        return Relation(oid: oid, finding: Verification.Finding(kind: kind, name: name, database: database, block: nil, problem: ""))
    }

    /// - Returns: How many were skipped.
    private func check(_ relations: [Relation], in database: String, schema: String, result: inout Verification)
        async throws(BastionError) -> Int
    {
        let session: SQLSession = verifier.sessions.session(in: database)
        // A server process can crash on a damaged page, so known damage is not read again.
        let known: Set<String> = Set(result.findings.map(\.place))
        var skipped: Int = 0
        for (index, relation) in relations.enumerated() {
            verifier.progress("amcheck, \(index) of \(relations.count) relations in database \"\(database)\"")
            guard !known.contains(relation.finding.place) else {
                skipped += 1
                continue
            }
            guard let failure = try await check(relation, schema: schema, session: session, result: &result) else { continue }
            switch Meaning(failure) {
            case .damage:
                var finding: Verification.Finding = relation.finding
                finding.problem = failure.message
                result.add(finding)
            case .conflict:
                skipped += 1
                result.leaveOut("the structure of \(relation.finding.place): \(failure.message); verify again later")
            case .other:
                let error: BastionError = failure.error("could not check \(relation.finding.place)")
                guard failure.kind == .refused else { throw error }
                skipped += 1
                result.fail(error)
            }
        }
        await session.close()
        return skipped
    }

    /// Ends at the first damaged row.
    private func check(_ relation: Relation, schema: String, session: SQLSession, result: inout Verification)
        async throws(BastionError) -> SQLFailure?
    {
        let isIndex: Bool = relation.finding.kind == .index
        var (first, attempt): (UInt64, Int) = (0, 1)
        while true {
            let start: ContinuousClock.Instant = .now
            try await verifier.pace(bytes: 0, since: start)
            let tables: [SQLTable]
            do throws(SQLFailure) {
                tables = try await session.run(batch(for: relation, schema: schema, first: first), within: Self.timeout)
            } catch {
                guard attempt < Verifier.attempts, error.kind == .refused || Meaning(error) == .conflict else { return error }
                attempt += 1
                continue
            }
            let left: UInt64 = max(tables.first?.value.flatMap { UInt64($0) } ?? 0, first) - first
            try await verifier.pace(bytes: (isIndex ? left : min(left, Self.blocksPerStep)) * UInt64(layout.blockBytes), since: start)
            if !isIndex, let row = tables.last?.rows.first, row.count == 2 {
                attempt += 1
                guard attempt > Verifier.attempts else { continue }
                var finding: Verification.Finding = relation.finding
                (finding.block, finding.problem) = (row[0].flatMap { UInt64($0) }, row[1] ?? "")
                result.add(finding)
                return nil
            }
            guard !isIndex, left > Self.blocksPerStep else { return nil }
            (first, attempt) = (first + Self.blocksPerStep, 1)
        }
    }

    /// The relation's size in blocks, then its problems. Both are empty if it was dropped.
    ///
    /// Safety: each argument has its exact type, so that no function of a user in the same schema is preferred.
    private func batch(for relation: Relation, schema: String, first: UInt64) -> String {
        let blocks: String = "pg_relation_size(c.oid) / \(layout.blockBytes)"
        let row: String = "WHERE c.oid = '\(relation.oid)'"
        let size: String = "SELECT \(blocks) FROM pg_class c \(row); "
        guard relation.finding.kind != .index else {
            return size + "SELECT \(schema).bt_index_check(c.oid::regclass) FROM pg_class c \(row)"
        }
        return size + """
            SELECT v.blkno, v.msg FROM pg_class c, \(schema).verify_heapam(c.oid::regclass, true, false, 'none'::text, \(first)::int8,
              least(\(first + Self.blocksPerStep), \(blocks))::int8 - 1) v \(row) AND \(blocks) > \(first)
            """
    }
}
