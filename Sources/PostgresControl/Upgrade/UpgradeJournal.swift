import ClusterModel
import DataCore
import Host

/// One node's record of a major upgrade: how far its files are, and what is needed to put them back while the data directory is aside.
/// Each stage is written before the work that it announces.
struct UpgradeJournal: Codable, Sendable {
    struct WALDirectory: Codable, Sendable {
        var path: String
        var isMounted: Bool
    }

    var progress: UpgradeProgress
    var from: Int
    var to: Int
    /// Of the old data, which gets it back in a rollback (SE1).
    var dataID: DataID?
    /// nil: `pg_wal` is an ordinary directory.
    var wal: WALDirectory?
    /// Locations by `pg_tblspc/OID`.
    var tablespaces: [String: String] = [:]

    /// Describes the old data directory, which must be in place.
    init(upgrade: PostgresUpgrade, input: PostgresSettingsInput) throws(BastionError) {
        guard let version = DataDirectory.version(input.dataDirectory), version.major == upgrade.from else {
            throw BastionError(.preconditionFailed, "cannot upgrade \"\(input.dataDirectory)\": it has no data of the cluster's version")
        }
        progress = UpgradeProgress(id: upgrade.id, stage: .prepared)
        from = version.major
        to = upgrade.to
        dataID = try DataIdentity.read(input.dataIDFile)?.id
        for place in try OutsidePlace.all(of: DataPlace(input.dataDirectory).path) {
            if place.name == "pg_wal" {
                wal = WALDirectory(path: place.path, isMounted: place.isMounted)
            } else {
                tablespaces[place.name] = place.path
            }
        }
    }

    static func read(input: PostgresSettingsInput) throws(BastionError) -> UpgradeJournal? {
        guard let text: String = try Files.read(input.upgradeJournalFile) else { return nil }
        return try OwnJSON.decode(UpgradeJournal.self, text, input.upgradeJournalFile)
    }

    /// nil before the point of no return.
    var replacementStage: Replacement.Stage? {
        switch progress.stage {
        case .prepared: nil
        case .retiring: .committed
        case .installing: .installing
        case .installed: .installed
        }
    }

    mutating func record(_ stage: Replacement.Stage, input: PostgresSettingsInput) throws(BastionError) {
        switch stage {
        case .committed: try write(stage: .retiring, input: input)
        case .installing: try write(stage: .installing, input: input)
        case .installed: try write(stage: .installed, input: input)
        }
    }

    mutating func write(stage: UpgradeProgress.Stage, input: PostgresSettingsInput) throws(BastionError) {
        progress.stage = stage
        try DurableFiles.write(try OwnJSON.encode(self, input.upgradeJournalFile), to: input.upgradeJournalFile)
    }
}

extension PostgresSettingsInput {
    var upgradeJournalFile: String { ownDirectory + "/upgrade.json" }
    /// The working directory of `pg_upgrade`, with its log and scripts.
    var upgradeDirectory: String { ownDirectory + "/upgrade" }
}
