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
}
