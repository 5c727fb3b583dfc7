import BackupArchive
import ClusterModel
import ConfigFiles
import Glibc
import Operations

/// The locations of one `backup create`. They are all parsed before anything is written.
struct BackupTargets: Sendable {
    package struct Target: Sendable {
        /// nil for standard output.
        package var store: (any ArchiveStore)?
        var location: String { store?.location ?? "standard output" }

        package func write(_ archive: NewArchive) async throws(BastionError) -> BackupRepository.Created {
            if let store { return try await store.store(archive) }
            let staged = try await archive.staged()
            try StandardStreams.write(archive: staged.file)
            return staged.created
        }
    }

    /// If this one fails, the backup has failed.
    let main: Target
    package let copies: [Target]

    var usesStandardOutput: Bool { ([main] + copies).contains { $0.store == nil } }

    package init(input: BackupInput, stores: ArchiveStores) throws(BastionError) {
        // A recovery must not wait for the network to store its safety backup.
        let staysLocal = ["pre-restore", "pre-recover"].contains(input.series)
        var locations = [input.dir ?? stores.settings.directory]
        for location in (input.copyTo ?? []) + stores.settings.copyTo.filter({ !staysLocal || !BackupLocation.isRemote($0) }) {
            if !locations.contains(location) { locations.append(location) }
        }
        let targets = try locations.map { (location) throws(BastionError) in
            Target(store: location == "-" ? nil : try stores.open(location))
        }
        (main, copies) = (targets[0], Array(targets.dropFirst()))
        if usesStandardOutput, isatty(STDOUT_FILENO) == 1 {
            throw BastionError(.usage, "cannot write a backup to a terminal", hint: "redirect standard output to a file or a pipe")
        }
    }

    /// The warning for an unencrypted backup in a location where the newest backup of another node is encrypted.
    func missingKeyNotice(for own: BackupManifest) async -> String? {
        for store in ([main] + copies).compactMap(\.store) {
            let entries: [BackupRepository.Entry]
            // Storing and pruning report a location that fails.
            do throws(BastionError) { entries = try await store.list() } catch { continue }
            var seen: Set<String> = [own.source.node]
            for entry in entries.sorted(by: { $0.isNewer(than: $1) }) {
                guard let other = entry.manifest, other.cluster.id == own.cluster.id, seen.insert(other.source.node).inserted,
                    ArchiveName.isEncrypted(entry.name)
                else { continue }
                return "this backup is not encrypted, unlike those of \(other.source.node) in \(store.location), so `restore --kit` "
                    + "refuses it; to get the backup key, run `pgbastion backup setup --ssh` on \(other.source.node)"
            }
        }
        return nil
    }
}
