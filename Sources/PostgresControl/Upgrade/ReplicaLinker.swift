import CLinux
import ClusterModel
import DataCore
import Glibc

/// Builds a replica's new data directory beside the old one, by an `UpgradeManifest`. It changes no file of the old one.
struct ReplicaLinker: Sendable {
    /// Limit: bytes of one request.
    private static let chunkBytes: UInt64 = 4 << 20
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
            for file in directory.fetched {
                let path: String = directory.path.isEmpty ? file.name : directory.path + "/" + file.name
                try await fetch(path: path, size: file.size, mode: mode & 0o640)
            }
        }
        for path in [new, new + "/pg_wal"] + swap.journal.tablespaces.values.sorted() { try DurableFiles.flushAll(on: path) }
    }

    /// This node's WAL directory and tablespaces need not be where the primary has them.
    private func makeDirectory(path: String, mode: mode_t) throws(BastionError) {
        let outside: String? = path == "pg_wal" ? swap.walDirectory(.new) : swap.journal.tablespaces[path]
        try DurableFiles.makeDirectory(outside ?? new + "/" + path, mode: mode)
        if let outside { try DurableFiles.link(new + "/" + path, to: outside) }
    }

    private func linkFiles(of directory: UpgradeManifest.Directory) throws(BastionError) {
        guard let oldPath: String = directory.oldPath else { return }
        let (names, missing): ([String], [UInt32]) = directory.filesToLink(among: try DurableFiles.list(old + "/" + oldPath) ?? [])
        if let first: UInt32 = missing.first {
            throw BastionError(.corrupt, "this replica lacks \"\(oldPath)/\(first)\"", hint: "run `pgbastion node reinit` for it")
        }
        for name in names {
            guard link("\(old)/\(oldPath)/\(name)", "\(new)/\(directory.path)/\(name)") == 0 else {
                throw DurableFiles.failure("could not link", "\(old)/\(oldPath)/\(name)")
            }
        }
    }

    private func fetch(path: String, size: UInt64, mode: mode_t, isolation: isolated (any Actor)? = #isolation) async throws(BastionError) {
        let target: String = new + "/" + path
        let file: Int32 = open(target, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode)
        guard file >= 0 else { throw DurableFiles.failure("could not create", target) }
        defer { close(file) }
        let name: String = ServerWorker.literal(path == "global/pg_control" ? ManifestWriter.controlName : path)
        for offset in stride(from: 0, to: size, by: Int(Self.chunkBytes)) {
            let count: Int = Int(min(Self.chunkBytes, size - offset))
            let expression: String = "pg_read_binary_file(\(name), \(offset), \(count), false)"
            let bytes: [UInt8]
            do { bytes = try await source.bytes(of: expression, count: count, within: Self.requestTimeout) } catch {
                throw error.error("could not fetch \"\(path)\" from the primary")
            }
            guard pgb_write_all(file, bytes, bytes.count) == 0 else { throw DurableFiles.failure("could not write", target) }
        }
    }
}
