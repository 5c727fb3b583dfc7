import BackupArchive
import ClusterModel
import Host
import LocalNode

/// Archives in a directory of this machine.
struct DirectoryStore: ArchiveStore {
    let repository: BackupRepository
    let lockWait: Duration
    var heldLock: BackupRepository.Lock?

    var location: String { repository.directory }

    func locked() throws(BastionError) -> DirectoryStore {
        DirectoryStore(repository: repository, lockWait: lockWait, heldLock: try lock())
    }

    package func list() throws(BastionError) -> [BackupRepository.Entry] {
        do throws(BastionError) { return try repository.list() } catch {
            guard error.code == .notFound else { throw error }
            return []
        }
    }

    package func fetch(_ name: String) throws(BastionError) -> StoredArchive { try StoredArchive(named: name, in: repository) }

    package func store(_ archive: NewArchive) async throws(BastionError) -> BackupRepository.Created {
        let lock = try lock()
        guard archive.isEncrypted else { return try repository.create(named: archive.name, holding: lock, now: .now, write: archive.write) }
        let staged = try await archive.staged()
        var created = try repository.store(encrypted: staged.file, summary: staged.summary, holding: lock, now: .now)
        created.manifest = staged.created.manifest
        created.notes += staged.created.notes
        return created
    }

    func prune(_ policy: RetentionPolicy, clusterID: String, series: String, dryRun: Bool) throws(BastionError) -> BackupRepository.Pruned {
        try repository.prune(policy, clusterID: clusterID, series: series, holding: try lock(), now: .now, dryRun: dryRun)
    }

    func setPin(_ pin: BackupRepository.Pin?, on name: String) throws(BastionError) {
        guard let pin else { return try repository.unkeep(name, holding: try lock()) }
        try repository.keep(name, by: pin.by, note: pin.note, holding: try lock(), now: pin.at)
    }

    func quarantine(_ name: String, clusterName: String?) throws(BastionError) {
        try repository.quarantine(name)
        let remaining = try list().compactMap { $0.manifest?.cluster.name }
        guard let cluster = clusterName ?? remaining.first else { return }
        try repository.link(clusterName: cluster)
    }

    private func lock() throws(BastionError) -> BackupRepository.Lock {
        if let heldLock { return heldLock }
        let deadline = ContinuousClock.now + lockWait
        while true {
            do throws(BastionError) { return try repository.lock() } catch {
                guard error.code == .locked, ContinuousClock.now < deadline else { throw error }
                pause(milliseconds: 100)
            }
        }
    }
}
