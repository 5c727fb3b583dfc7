import ClusterModel

/// A page that failed a check, by its place in the files.
struct DamagedPage: Sendable, Hashable {
    /// Absolute, or relative to the data directory.
    let path: String
    /// Counted from the start of the file; nil if the problem concerns several.
    let block: UInt64?
    let problem: String
}

/// The parts of the path of a relation's file.
///
/// - Source: PostgreSQL manual, "Database File Layout".
struct RelationFile: Sendable, Hashable {
    /// nil for a shared catalog.
    let database: UInt32?
    let node: UInt32
    /// `fsm`, `vm` or `init`; nil for the main fork.
    let fork: String?
    let segment: UInt64

    init?(path: String) {
        let parts: [Substring] = path.split(separator: "/").suffix(2)
        guard parts.count == 2, parts[0] == "global" || UInt32(parts[0]) != nil,
            let name = parts[1].wholeMatch(of: /([0-9]+)(?:_(fsm|vm|init))?(?:\.([0-9]{1,9}))?/), let node = UInt32(name.1)
        else { return nil }
        self.node = node
        database = UInt32(parts[0])
        fork = name.2.map { String($0) }
        segment = name.3.flatMap { UInt64($0) } ?? 0
    }
}

/// Asks the catalog which tables and indexes damaged pages belong to.
struct PageNames: Sendable {
    /// The kind and name of the row `c` of `pg_class`. A TOAST table has the name of its table.
    static let kindAndName: String = """
        CASE c.relkind WHEN 'i' THEN 'index' ELSE 'table' END,
          CASE c.relkind WHEN 't' THEN coalesce(owner.oid, c.oid) ELSE c.oid END::regclass
        FROM pg_class c LEFT JOIN pg_class owner ON owner.reltoastrelid = c.oid
        """

    let sessions: DatabaseSessions
    let layout: PageLayout

    /// One for each page, even if two passes have found it.
    func findings(for pages: [DamagedPage]) async -> [Verification.Finding] {
        var owners: [String: Verification.Finding] = [:]
        var seen: Set<String> = []
        var findings: [Verification.Finding] = []
        for page in pages {
            let file: RelationFile? = RelationFile(path: page.path)
            var finding: Verification.Finding = Verification.Finding(kind: .file, name: page.path, database: nil, block: nil, problem: "")
            if let known = owners[page.path] {
                finding = known
            } else if let file, findings.count < Verification.maximumEntries, !Task.isCancelled {
                await name(&finding, of: file)
                owners[page.path] = finding
            }
            let fork: String = file?.fork.map { " in the \($0) fork" } ?? ""
            finding.block = page.block.map { $0 + (file?.segment ?? 0) * layout.blocksPerFile }
            finding.problem = page.problem + fork
            if seen.insert(finding.place + (finding.block.map { "\($0)" } ?? page.path) + fork).inserted { findings.append(finding) }
        }
        return findings
    }

    private func name(_ finding: inout Verification.Finding, of file: RelationFile) async {
        do throws(BastionError) {
            if let oid = file.database {
                finding.database = try await rows("SELECT datname FROM pg_database WHERE oid = '\(oid)'", in: nil).first?.first ?? nil
                guard finding.database != nil else { return }
            }
            let found: [[String?]] = try await rows(
                "SELECT \(Self.kindAndName) WHERE c.relisshared = \(file.database == nil) AND pg_relation_filenode(c.oid) = '\(file.node)'",
                in: finding.database)
            // Two tablespaces can have a file of the same number.
            guard found.count == 1, let name = found[0].last ?? nil else { return }
            (finding.kind, finding.name) = (found[0][0] == "index" ? .index : .table, name)
        } catch {
            // The catalog itself may be damaged, or the database accepts no connections. The path remains.
            return
        }
    }

    private func rows(_ question: String, in database: String?) async throws(BastionError) -> [[String?]] {
        try await sessions.run(question, in: database, purpose: "name a relation", within: .seconds(60)).first?.rows ?? []
    }
}
