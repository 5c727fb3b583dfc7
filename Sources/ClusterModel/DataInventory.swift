/// What pgBackRest's repositories hold, and to which times it can be restored. Times are RFC 3339, in whole seconds.
package struct DataInventory: Sendable, Codable, Hashable {
    package struct Repository: Sendable, Codable, Hashable {
        /// The N of pgBackRest's `repoN` options.
        package var number: Int64
        /// Why it could not be read. Nothing in it is listed then.
        package var error: String?

        package init(number: Int64, error: String?) { (self.number, self.error) = (number, error) }
    }

    package struct Backup: Sendable, Codable, Hashable {
        package var label: String
        package var repository: Int64
        /// `full`, `diff` or `incr`.
        package var type: String
        package var finishedAt: String
        package var postgresVersion: String
        package var timeline: UInt32?
        package var databaseBytes: UInt64 = 0
        /// pgBackRest found pages with a wrong checksum.
        package var hasPageErrors: Bool = false
        /// Its repository has all WAL from it to the last segment that the cluster has archived.
        package var reachesPresent: Bool
        /// Why not; absent if it does.
        package var obstacle: String?

        package init(label: String, repository: Int64, type: String, finishedAt: String, postgresVersion: String, obstacle: String?) {
            (self.label, self.repository, self.type, self.finishedAt) = (label, repository, type, finishedAt)
            (self.postgresVersion, self.obstacle, reachesPresent) = (postgresVersion, obstacle, obstacle == nil)
        }
    }

    package var stanza: String
    package var repositories: [Repository]
    /// Newest first.
    package var backups: [Backup] = []
    /// The one that ends last comes first.
    package var periods: [RecoverablePeriod] = []

    package init(stanza: String, repositories: [Repository]) { (self.stanza, self.repositories) = (stanza, repositories) }
}

/// Times for which one repository has an earlier backup, and every segment since that backup.
package struct RecoverablePeriod: Sendable, Codable, Hashable {
    package var from: String
    /// When its last segment was archived. The last commit in that segment is earlier.
    package var until: String
    package var repository: Int64
    /// The one that a recovery follows.
    package var timeline: UInt32
    package var postgresVersion: String
    /// It grows with the archive.
    package var reachesPresent: Bool
    /// Why it ends; absent if it reaches the present.
    package var obstacle: String?

    package init(from: String, until: String, repository: Int64, timeline: UInt32, postgresVersion: String, obstacle: String?) {
        (self.from, self.until, self.repository, self.timeline) = (from, until, repository, timeline)
        (self.postgresVersion, self.obstacle, reachesPresent) = (postgresVersion, obstacle, obstacle == nil)
    }
}
