import ClusterModel
import DataCore
import Host

/// Exchanges the old and the new data directory of a stopped server, so that `postgresql.data_dir` stays valid. It only renames, and
/// each function completes what an interrupted call left.
struct VersionSwap: Sendable {
    let input: PostgresSettingsInput
    let journal: UpgradeJournal

    private var place: DataPlace { DataPlace(input.dataDirectory) }

    func directory(_ name: OwnedPath.UpgradeName) -> String { place.aside(name.rawValue) }

    /// Where a copy keeps its WAL while it is aside; nil without a separate WAL directory.
    func walDirectory(_ name: OwnedPath.UpgradeName) -> String? { journal.wal.map { inner(name, of: $0.path) } }

    /// Flushes the disks of the new data directory while it is aside, which is faster than flushing each of its many small files.
    func flushNew() throws(BastionError) {
        let new: String = directory(.new)
        for path in [new, new + "/pg_wal"] + journal.tablespaces.values.sorted() { try DurableFiles.flushAll(on: path) }
    }

    /// Moves what is in place aside under this name. Its tablespaces stay.
    func putAside(as name: OwnedPath.UpgradeName) throws(BastionError) {
        if DataDirectory.state(place.path) == .present { try place.vacate(to: directory(name)) }
        guard let wal = journal.wal, let target: String = walDirectory(name), Files.exists(directory(name)) else { return }
        try DurableFiles.makeDirectory(target)
        try DurableFiles.link(directory(name) + "/pg_wal", to: target)
        try DurableFiles.moveContents(of: wal.path, to: target) { !DataPlace.isNothing($0) }
    }

    /// The old data directory is aside, and the new one is complete.
    func installNew() throws(BastionError) {
        // In link mode both share their files, so nobody may start the old one. `pg_upgrade` marks it in the same way.
        try renameControlFile(from: "pg_control", to: "pg_control.old")
        try moveTablespacesAside(major: journal.from, as: .old)
        let membership: String = "/" + DataPlace.inner + "membership"
        if Files.exists(directory(.old) + membership), Files.exists(directory(.new)) {
            try DurableFiles.copy(directory(.old) + membership, to: directory(.new) + membership)
        }
        try ExternalConfiguration(input: input).move(from: journal.from, to: journal.to)
        try install(.new, identity: .drawn())
        try input.programs.select(current: journal.to)
    }

    /// The new data directory is not in place.
    func installOld() throws(BastionError) {
        try renameControlFile(from: "pg_control.old", to: "pg_control")
        try moveBack(contentsOf: SlotsLeftBehind(dataDirectory: directory(.old)).directory, to: directory(.old) + "/pg_replslot")
        for location in journal.tablespaces.values.sorted() { try moveBack(contentsOf: inner(.old, of: location), to: location) }
        try ExternalConfiguration(input: input).move(from: journal.to, to: journal.from)
        try install(.old, identity: journal.dataID.map { DataIdentity(id: $0, inode: nil) } ?? .drawn())
        try input.programs.select(current: journal.from)
    }

    /// Safety: the new data directory must never have been promoted. Unless the old one is in place, tablespaces of the new version
    /// may belong to a clone.
    func deleteNew() throws(BastionError) {
        if DataDirectory.version(place.path)?.major == journal.from { try moveTablespacesAside(major: journal.to, as: .new) }
        try delete(.new, reason: "the unused result of a major upgrade")
    }

    func deleteOld() throws(BastionError) { try delete(.old, reason: "the data directory from before a major upgrade") }

    private func delete(_ name: OwnedPath.UpgradeName, reason: String) throws(BastionError) {
        let outside: [String] = journal.tablespaces.values.sorted() + [journal.wal?.path].compactMap(\.self)
        for path in outside.map({ inner(name, of: $0) }) + [directory(name)] {
            try TreeDeleter(input).delete(generated: path, reason: reason)
        }
    }

    private func install(_ name: OwnedPath.UpgradeName, identity: DataIdentity) throws(BastionError) {
        guard Files.exists(directory(name)) else { return }
        if let wal = journal.wal, let source: String = walDirectory(name) {
            try moveBack(contentsOf: source, to: wal.path)
            let link: String = directory(name) + "/pg_wal"
            if wal.isMounted { try DurableFiles.remove(link) } else { try DurableFiles.link(link, to: wal.path) }
        }
        try DamageRecord.extend(to: identity.id, input: input)
        try identity.write(input.dataIDFile)
        try place.settle(directory(name))
    }

    private func moveBack(contentsOf aside: String, to location: String) throws(BastionError) {
        guard Files.exists(aside) else { return }
        try DurableFiles.moveContents(of: aside, to: location)
        try TreeDeleter(input).delete(generated: aside, reason: "an empty directory of a major upgrade")
    }

    /// Under a name that `pg_rewind` does not copy: in link mode it would write through to the files in use.
    private func moveTablespacesAside(major: Int, as name: OwnedPath.UpgradeName) throws(BastionError) {
        for location in journal.tablespaces.values.sorted() {
            try DurableFiles.makeDirectory(inner(name, of: location))
            try DurableFiles.moveContents(of: location, to: inner(name, of: location)) { $0.hasPrefix("PG_\(major)_") }
        }
    }

    private func renameControlFile(from: String, to: String) throws(BastionError) {
        let global: String = directory(.old) + "/global/"
        if Files.exists(global + from) { try DurableFiles.move(global + from, to: global + to) }
    }

    private func inner(_ name: OwnedPath.UpgradeName, of location: String) -> String { location + "/" + DataPlace.inner + name.rawValue }
}
