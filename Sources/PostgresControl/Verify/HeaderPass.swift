import ClusterModel
import Glibc
import Host

/// Finds the damaged pages that a base backup skips: it takes one with a high LSN for just written, and one without `pd_upper` for new.
/// Garbage over a header nearly always has such an LSN.
actor HeaderPass {
    /// Limit: pages of one read.
    private static let pagesPerRead: Int = 128
    /// Limit: damaged pages that are kept.
    private static let maximumSuspects: Int = 1000
    private static let endOfWAL: String = """
        SELECT CASE WHEN pg_is_in_recovery() THEN greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn())
          ELSE pg_current_wal_insert_lsn() END
        """

    private let verifier: Verifier
    private let layout: PageLayout
    private let session: SQLSession
    private let executor: QueueExecutor = QueueExecutor(label: "pgbastion.verify")
    private var end: UInt64 = 0
    private var suspects: [DamagedPage] = []
    private var bytesRead: UInt64 = 0

    nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

    init(verifier: Verifier, layout: PageLayout) {
        self.verifier = verifier
        self.layout = layout
        session = verifier.sessions.session(in: nil)
    }

    /// What is wrong with a page's header; nil if nothing is.
    ///
    /// - Parameter end: The end of the WAL. If it was read before the page, a later one may acquit the page.
    /// - Source: PostgreSQL manual, "Database Page Layout".
    static func problem(of page: ArraySlice<UInt8>, end: UInt64) -> String? {
        page.withUnsafeBytes { (bytes: UnsafeRawBufferPointer) -> String? in
            let lower: UInt16 = bytes.loadUnaligned(fromByteOffset: 12, as: UInt16.self)
            let upper: UInt16 = bytes.loadUnaligned(fromByteOffset: 14, as: UInt16.self)
            let special: UInt16 = bytes.loadUnaligned(fromByteOffset: 16, as: UInt16.self)
            guard upper != 0 else { return bytes.allSatisfy { $0 == 0 } ? nil : "the page header is invalid" }
            guard lower <= upper, upper <= special, Int(special) <= bytes.count else { return "the page header is invalid" }
            let high: UInt64 = UInt64(bytes.loadUnaligned(as: UInt32.self))
            let low: UInt64 = UInt64(bytes.loadUnaligned(fromByteOffset: 4, as: UInt32.self))
            return (high << 32 | low) > end ? "the page's LSN lies beyond the end of the WAL" : nil
        }
    }

    /// - Returns: The bytes that were read.
    func run(found: inout [DamagedPage]) async throws(BastionError) -> UInt64 {
        let paths: [String] = try files()
        let total: SizeValue = SizeValue(bytes: paths.reduce(0) { $0 + UInt64(FileStatus(of: $1)?.size ?? 0) })
        for path in paths { try await read(path: path, total: total) }
        // A page may have been read while it was written.
        for suspect in suspects {
            guard let block = suspect.block, let file = OpenFile(suspect.path) else { continue }
            guard let page = file.read(count: layout.blockBytes, at: Int(block) * layout.blockBytes) else {
                found.append(suspect)
                continue
            }
            try await readEndOfWAL()
            if page.count == layout.blockBytes, Self.problem(of: page[...], end: end) == suspect.problem { found.append(suspect) }
        }
        await session.close()
        return bytesRead
    }

    /// Without those of unlogged relations, whose pages have no true LSN and are not replicated.
    private func files() throws(BastionError) -> [String] {
        let data: String = verifier.input.dataDirectory
        let major: Int = DataDirectory.version(data)?.major ?? 0
        var parents: [String] = [data + "/base"]
        for space in try Files.list(data + "/pg_tblspc") ?? [] {
            let place: String = "\(data)/pg_tblspc/\(space)"
            parents += (try Files.list(place) ?? []).filter { $0.hasPrefix("PG_\(major)_") }.map { "\(place)/\($0)" }
        }
        var directories: [String] = [data + "/global"]
        for parent in parents { directories += (try Files.list(parent) ?? []).filter { UInt32($0) != nil }.map { "\(parent)/\($0)" } }
        var paths: [String] = []
        for directory in directories {
            let names: Set<String> = Set(try Files.list(directory) ?? [])
            paths += names.sorted().map { "\(directory)/\($0)" }.filter { path in
                RelationFile(path: path).map { !names.contains("\($0.node)_init") } ?? false
            }
        }
        return paths
    }

    private func read(path: String, total: SizeValue) async throws(BastionError) {
        guard let file = OpenFile(path) else {
            let cause: SystemError = .last
            // The relation was dropped.
            if cause.number == ENOENT { return }
            throw cause.failure("could not open", path: path)
        }
        let size: Int = layout.blockBytes
        for first in stride(from: 0, to: Int(file.status?.size ?? 0) / size, by: Self.pagesPerRead) {
            let start: ContinuousClock.Instant = .now
            let pages: [UInt8]? = file.read(count: size * Self.pagesPerRead, at: first * size)
            for index in 0..<(pages.map { $0.count / size } ?? Self.pagesPerRead) where suspects.count < Self.maximumSuspects {
                // After a failed read, each page is read alone.
                let page: ArraySlice<UInt8>? =
                    pages?[(index * size)..<((index + 1) * size)]
                    ?? file.read(count: size, at: (first + index) * size)?[...]
                var problem: String?
                if let page {
                    guard page.count == size, Self.problem(of: page, end: end) != nil else { continue }
                    try await readEndOfWAL()
                    problem = Self.problem(of: page, end: end)
                } else {
                    problem = "the page cannot be read: \(SystemError.last.text)"
                }
                if let problem { suspects.append(DamagedPage(path: path, block: UInt64(first + index), problem: problem)) }
            }
            bytesRead += UInt64(pages?.count ?? 0)
            verifier.progress("page headers, \(SizeValue(bytes: bytesRead)) of \(total)")
            try await verifier.pace(bytes: UInt64(pages?.count ?? 0), since: start)
        }
    }

    private func readEndOfWAL() async throws(BastionError) {
        let answer: String?
        do { answer = try await DatabaseSessions.run(Self.endOfWAL, on: session, within: .seconds(300)).first?.value } catch {
            throw error.error("could not read the WAL position")
        }
        guard let lsn = answer.flatMap({ LSN($0) }) else { throw BastionError(.failed, "could not read the WAL position") }
        end = lsn.rawValue
    }
}
