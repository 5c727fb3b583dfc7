import ClusterModel
import FoundationEssentials

/// One stanza of `pgbackrest info --output=json`. The program exits with 0 even if it could not read a repository.
struct PgBackRestInfo: Decodable {
    /// Source: pgBackRest's `INFO_STANZA_STATUS_CODE_OTHER`. The other codes describe what it did read.
    private static let unreadable: Int = 99

    private struct Status: Decodable {
        var code: Int
        var message: String
    }

    private struct Repository: Decodable { var status: Status }

    private struct Database: Decodable {
        var id: Int
        var repository: Int?
        /// Only in the stanza's list.
        var systemIdentifier: UInt64?

        private enum CodingKeys: String, CodingKey {
            case id
            case repository = "repo-key"
            case systemIdentifier = "system-id"
        }
    }

    private struct Backup: Decodable {
        struct Times: Decodable { var stop: UInt32 }
        var label: String
        var timestamp: Times
        var database: Database
    }

    private var status: Status
    private var repo: [Repository]?
    private var db: [Database]
    private var backup: [Backup]

    /// A stanza also keeps the backups from before a major upgrade, or of an earlier cluster; they do not protect these data.
    static func facts(json: String, systemIdentifier: UInt64) throws(BastionError) -> DataBackupFacts {
        let stanzas: [PgBackRestInfo]
        do { stanzas = try JSONDecoder().decode([PgBackRestInfo].self, from: Data(json.utf8)) } catch {
            throw BastionError(.invalidData, "the output of `pgbackrest info` is not the expected JSON")
        }
        guard let stanza = stanzas.first else { return DataBackupFacts() }
        let own: [Database] = stanza.db.filter { $0.systemIdentifier == systemIdentifier }
        let backups: [Backup] = stanza.backup.filter { backup in
            own.contains { $0.id == backup.database.id && $0.repository == backup.database.repository }
        }
        let newest: Backup? = backups.max { $0.timestamp.stop < $1.timestamp.stop }
        let statuses: [Status] = (stanza.repo ?? []).map(\.status) + [stanza.status]
        return DataBackupFacts(
            newest: newest.map { DataBackupFacts.Backup(label: $0.label, finishedAt: Int64($0.timestamp.stop)) },
            error: statuses.first { $0.code == unreadable }?.message)
    }
}
