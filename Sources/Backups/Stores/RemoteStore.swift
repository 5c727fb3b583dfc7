import BackupArchive
import ClusterModel
import Host

/// Archives off-site, under the same file names as in a directory.
///
/// There is no lock: names are unique and deletions can be repeated. An archive counts as good only once its checksum file
/// exists, and that is uploaded after the archive was read back.
struct RemoteStore: ArchiveStore {
    let rclone: Rclone

    var location: String { rclone.remote.text }

    func locked() -> RemoteStore { self }

    /// Reads summaries and compares sizes. Only archives without a usable summary, such as those copied by hand, are downloaded.
    package func list() async throws(BastionError) -> [BackupRepository.Entry] {
        let sizes = try await rclone.list()
        let names = sizes.keys.filter(ArchiveName.isListed).sorted()
        let staging = try StagingDirectory()
        defer { staging.delete() }
        try await rclone.download(names.map { $0 + ArchiveName.summarySuffix }.filter { sizes[$0] != nil }, into: staging)
        var entries: [BackupRepository.Entry] = []
        var toDownload: [String] = []
        for name in names {
            let isSealed = sizes[name + ArchiveName.checksumSuffix] != nil
            var entry = BackupRepository.Entry(
                name: name, status: name.hasSuffix(ArchiveName.quarantineSuffix) ? .quarantined : .unsealed, size: sizes[name] ?? 0,
                sha256: nil, manifest: nil, isPinned: sizes[name + ArchiveName.pinSuffix] != nil)
            do throws(BastionError) {
                let summary = try staging.repository.summary(of: name)
                (entry.manifest, entry.sha256) = (summary.manifest, summary.sha256)
                if isSealed { entry.status = summary.size == entry.size ? .good : .damaged }
                entries.append(entry)
            } catch {
                // A bucket may also hold large tar files of other programs.
                guard ArchiveName.containsID(name) else { continue }
                if isSealed {
                    toDownload += [name, name + ArchiveName.checksumSuffix, name + ArchiveName.pinSuffix]
                } else {
                    entries.append(entry)
                }
            }
        }
        try await rclone.download(toDownload, into: staging)
        return entries + (try staging.repository.list())
    }

    package func fetch(_ name: String) async throws(BastionError) -> StoredArchive {
        let staging = try StagingDirectory()
        defer { staging.delete() }
        try await rclone.download([name] + companions(of: name), into: staging)
        do throws(BastionError) { return try StoredArchive(named: name, in: staging.repository) } catch {
            throw error.code == .notFound ? BastionError(.notFound, "there is no backup file \"\(address(of: name))\"") : error
        }
    }

    package func store(_ archive: NewArchive) async throws(BastionError) -> BackupRepository.Created {
        let staged = try await archive.staged()
        let name = staged.created.name
        try await rclone.upload([name, name + ArchiveName.summarySuffix], from: staged.directory)
        let copy = try await fetch(name)
        guard try copy.file.sha256() == staged.summary.sha256, copy.summary?.sha256 == staged.summary.sha256 else {
            throw BastionError(.integrity, "the backup read back from \"\(location)\" differs from what was uploaded")
        }
        try await rclone.upload([name + ArchiveName.checksumSuffix], from: staged.directory)
        return staged.created
    }

    func prune(
        _ policy: RetentionPolicy, clusterID: String, series: String, dryRun: Bool
    ) async throws(BastionError) -> BackupRepository.Pruned {
        let entries = try await list().sorted { $0.isNewer(than: $1) }
        let plan = try policy.plan(for: entries.compactMap(\.retained), clusterID: clusterID, series: series, now: .now)
        var pruned = BackupRepository.Pruned(plan: plan)
        let expired = plan.decisions.filter { $0.verdict == .delete }.map(\.name)
        guard !dryRun, !expired.isEmpty else { return pruned }
        // R12: the listing compares only sizes, so the archives that justify a deletion are read first.
        try await requireIntact(plan.decisions.filter { $0.verdict == .keep }.prefix(max(1, policy.minRedundancy)).map(\.name))
        try await rclone.delete(expired)
        try await rclone.delete(expired.flatMap(companions))
        pruned.deleted = expired
        return pruned
    }

    func setPin(_ pin: BackupRepository.Pin?, on name: String) async throws(BastionError) {
        let file = name + ArchiveName.pinSuffix
        guard let pin else { return try await rclone.delete([file]) }
        let staging = try StagingDirectory()
        defer { staging.delete() }
        try DurableFiles.replace(try CanonicalJSON.encode(pin), at: "\(staging.path)/\(file)")
        try await rclone.upload([file], from: staging.path)
    }

    func quarantine(_ name: String, clusterName: String?) async throws(BastionError) {
        try await rclone.rename(name, to: name + ArchiveName.quarantineSuffix)
        try await rclone.delete(companions(of: name))
    }

    private func companions(of name: String) -> [String] { [name + ArchiveName.checksumSuffix, name + ArchiveName.summarySuffix] }

    private func requireIntact(_ names: [String]) async throws(BastionError) {
        let staging = try StagingDirectory()
        defer { staging.delete() }
        try await rclone.download(names + names.map { $0 + ArchiveName.checksumSuffix }, into: staging)
        for name in names where try staging.repository.verify(name, level: .quick).outcome != .passed {
            throw BastionError(
                .integrity, "\"\(address(of: name))\" is damaged, so retention deleted nothing there",
                hint: "`pgbastion backup verify --all --quarantine --dir '\(location)'`")
        }
    }
}
