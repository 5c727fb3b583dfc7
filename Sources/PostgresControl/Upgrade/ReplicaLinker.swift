import CLinux
import ClusterModel
import DataCore
import Glibc
import Host

/// Builds a replica's new data directory beside the old one, by an `UpgradeManifest`. It changes no file of the old one.
struct ReplicaLinker: Sendable {
    /// Limit: bytes of one request.
    private static let batchBytes: UInt64 = 4 << 20
    private static let requestTimeout: Duration = .seconds(60)

    let swap: VersionSwap
    /// To the primary's new server, which runs as a standby and so changes none of the files.
    let source: SQLSession

    private var old: String { swap.input.dataDirectory }
    private var new: String { swap.directory(.new) }

    func build(isolation: isolated (any Actor)? = #isolation) async throws(BastionError) {
        let question: String = "SELECT convert_from(pg_read_binary_file('\(ManifestWriter.manifestName)'), 'UTF8')"
        let text: String? = try await source.query(question, purpose: "read the primary's manifest", within: Self.requestTimeout).value
        let manifest: UpgradeManifest = try OwnJSON.decode(UpgradeManifest.self, text ?? "", ManifestWriter.manifestName)
        guard manifest.upgradeID == swap.journal.progress.id else {
            throw BastionError(.preconditionFailed, "the primary has the manifest of another upgrade")
        }
        let mode: mode_t = LocalConfiguration.mode(of: old) & 0o750
        for directory in manifest.directories {
            try makeDirectory(path: directory.path, mode: mode)
            try linkFiles(of: directory)
        }
        for batch in manifest.batches(maximumBytes: Self.batchBytes) { try await fetch(pieces: batch, mode: mode & 0o640) }
        try swap.flushNew()
    }

    /// This node's WAL directory and tablespaces need not be where the primary has them.
    private func makeDirectory(path: String, mode: mode_t) throws(BastionError) {
        let outside: String? = path == "pg_wal" ? swap.walDirectory(.new) : swap.journal.tablespaces[path]
        let target: String = outside ?? new + "/" + path
        // `build` flushes everything at its end.
        guard FileEntry(target).makeDirectory(mode: mode) || errno == EEXIST else { throw DurableFiles.failure("could not make", target) }
        if let outside { try DurableFiles.link(new + "/" + path, to: outside) }
    }

    private func linkFiles(of directory: UpgradeManifest.Directory) throws(BastionError) {
        guard let oldPath: String = directory.oldPath else { return }
        let (names, missing): ([String], [UInt32]) = directory.filesToLink(among: try Files.list(old + "/" + oldPath) ?? [])
        if let first: UInt32 = missing.first {
            throw BastionError(.corrupt, "this replica lacks \"\(oldPath)/\(first)\"", hint: "run `pgbastion node reinit` for it")
        }
        for name in names {
            guard FileEntry("\(new)/\(directory.path)/\(name)").makeHardLink(to: "\(old)/\(oldPath)/\(name)") else {
                throw DurableFiles.failure("could not link", "\(old)/\(oldPath)/\(name)")
            }
        }
    }

    /// Most files have a few pages, and clients wait meanwhile, so one request brings many.
    private func fetch(
        pieces: [UpgradeManifest.Piece], mode: mode_t, isolation: isolated (any Actor)? = #isolation
    ) async throws(BastionError) {
        let rows: [String] = pieces.enumerated().map { number, piece in
            let name: String = piece.path == "global/pg_control" ? ManifestWriter.controlName : piece.path
            return "(\(number), \(ServerWorker.literal(name)), \(piece.offset)::bigint, \(piece.count)::bigint)"
        }
        let query: String = """
            SELECT string_agg(pg_read_binary_file(name, start, size, false), '' ORDER BY number)
            FROM (VALUES \(rows.joined(separator: ", "))) piece (number, name, start, size)
            """
        let bytes: [UInt8]
        do { bytes = try await source.bytes(of: query, count: pieces.reduce(0) { $0 + $1.count }, within: Self.requestTimeout) } catch {
            throw error.error("could not fetch the new catalog from the primary")
        }
        var start: Int = 0
        for piece in pieces {
            let target: String = new + "/" + piece.path
            let file: OpenFile? = OpenFile(target, flags: O_WRONLY | (piece.offset == 0 ? O_CREAT | O_EXCL : O_APPEND), mode: mode)
            guard file?.write(Array(bytes[start..<start + piece.count])) == true else {
                throw DurableFiles.failure("could not write", target)
            }
            start += piece.count
        }
    }
}
