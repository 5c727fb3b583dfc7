import ClusterModel
import Host

/// Compares the catalog with the files. The other passes read only what is there.
///
/// - Source: PostgreSQL manual, "Database File Layout".
actor FilePass {
    private struct Relation: Sendable {
        /// Of the main fork's first file, relative to the data directory.
        let path: String
        /// An index or a sequence has a page from the start.
        let needsPage: Bool
        var finding: Verification.Finding
    }

    /// Other access methods need not keep their data in these files. An index that is not valid may not have been built.
    private static let inventory: String = """
        SELECT pg_relation_filepath(c.oid), c.relkind IN ('i', 'S'), c.relisshared, \(PageNames.kindAndName)
        LEFT JOIN pg_am a ON a.oid = c.relam
        WHERE (c.relpersistence = 'p' OR c.relpersistence = 'u' AND NOT pg_is_in_recovery())
          AND (c.relkind = 'S' OR c.relkind IN ('r', 'm', 't') AND a.amname = 'heap'
            OR c.relkind = 'i' AND a.amname IN ('btree', 'hash', 'gin', 'gist', 'spgist', 'brin')
              AND EXISTS (SELECT FROM pg_index WHERE indexrelid = c.oid AND indisvalid))
        """

    private let verifier: Verifier
    private let layout: PageLayout
    private let executor: QueueExecutor = QueueExecutor(label: "pgbastion.verify")
    /// The paths of the shared catalogs that were checked; every database lists them.
    private var shared: Set<String> = []

    nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

    init(verifier: Verifier, layout: PageLayout) { (self.verifier, self.layout) = (verifier, layout) }

    /// What is wrong with the files of a fork; nil if nothing is.
    ///
    /// - Parameter sizes: By the number of the file; nil for one that is missing. A truncation leaves empty files at the end.
    static func problem(sizes: [Int?], fullSize: Int, needsPage: Bool, path: String) -> String? {
        let last: Int = sizes.lastIndex { $0 ?? 0 > 0 } ?? 0
        for number in 0...last {
            let name: String = number == 0 ? path : "\(path).\(number)"
            guard let size = sizes[number] else { return "the file \"\(name)\" is missing" }
            if number < last, size < fullSize { return "the file \"\(name)\" is truncated" }
            if size == 0, needsPage { return "the file \"\(name)\" is empty" }
        }
        return nil
    }

    func run(result: inout Verification) async throws(BastionError) {
        var count: Int = 0
        for database in try await verifier.sessions.names() {
            try await verifier.pace(bytes: 0, since: .now)
            verifier.progress("files of database \"\(database)\"")
            do throws(BastionError) {
                let all: [Relation] = try await relations(in: database).filter { !shared.contains($0.path) }
                var suspects: [Relation] = try damaged(among: all)
                // A file is removed only after the catalog has stopped naming it, and may change while it is looked at.
                for _ in 1..<Verifier.attempts where !suspects.isEmpty {
                    let named: Set<String> = Set(try await relations(in: database).map(\.path))
                    suspects = try damaged(among: suspects.filter { named.contains($0.path) })
                }
                for suspect in suspects { result.add(suspect.finding) }
                shared.formUnion(all.filter { $0.finding.database == nil }.map(\.path))
                count += all.count
            } catch {
                if try await verifier.hasDatabase(database) { result.fail(error) }
            }
        }
        result.checked.append("that the files of \(count) relations exist")
    }

    private func relations(in database: String) async throws(BastionError) -> [Relation] {
        let rows: [[String?]] = try await verifier.sessions.run(Self.inventory, in: database, purpose: "list the files").first?.rows ?? []
        return rows.compactMap { (row: [String?]) -> Relation? in
            // A relation that was dropped meanwhile has no path.
            guard row.count == 5, let path = row[0], let name = row[4] else { return nil }
            let finding: Verification.Finding = Verification.Finding(
                kind: row[3] == "index" ? .index : .table, name: name, database: row[2] == "t" ? nil : database, block: nil, problem: "")
            return Relation(path: path, needsPage: row[1] == "t", finding: finding)
        }
    }

    private func damaged(among relations: [Relation]) throws(BastionError) -> [Relation] {
        let data: String = verifier.input.dataDirectory + "/"
        var lastNumbers: [String: UInt64] = [:]
        for directory in Set(relations.map { String($0.path.dropLast($0.path.reversed().prefix { $0 != "/" }.count)) }) {
            for name in try Files.list(data + directory) ?? [] where name.contains(".") {
                guard let file = RelationFile(path: directory + name), file.fork == nil else { continue }
                // Block numbers have 32 bits, so a greater number is not that of PostgreSQL's file.
                guard file.segment * layout.blocksPerFile <= UInt64(UInt32.max) else { continue }
                let first: String = "\(directory)\(file.node)"
                lastNumbers[first] = max(lastNumbers[first] ?? 0, file.segment)
            }
        }
        var found: [Relation] = []
        for var relation in relations {
            let paths: [String] = (0...(lastNumbers[relation.path] ?? 0)).map { data + relation.path + ($0 == 0 ? "" : ".\($0)") }
            let sizes: [Int?] = paths.map { FileStatus(of: $0)?.size }
            let fullSize: Int = Int(layout.blocksPerFile) * layout.blockBytes
            var problem: String? = Self.problem(sizes: sizes, fullSize: fullSize, needsPage: relation.needsPage, path: relation.path)
            if problem == nil, let last = sizes.lastIndex(where: { $0 ?? 0 > 0 }), endsWithinPage(paths[last], size: sizes[last] ?? 0) {
                problem = "the file \"\(paths[last].dropFirst(data.count))\" is truncated within a page"
            }
            guard let problem else { continue }
            relation.finding.problem = problem
            found.append(relation)
        }
        return found
    }

    /// On a full disk, an extension can leave a part of a page of zeros, which PostgreSQL ignores.
    private func endsWithinPage(_ path: String, size: Int) -> Bool {
        let rest: Int = size % layout.blockBytes
        return rest > 0 && OpenFile(path)?.read(count: rest, at: size - rest)?.contains { $0 != 0 } == true
    }
}
