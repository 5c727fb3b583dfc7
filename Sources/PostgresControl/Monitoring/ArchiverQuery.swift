import ClusterModel

/// Asks PostgreSQL how its archiver is doing.
enum ArchiverQuery {
    struct Answer: Sendable {
        var facts: ArchiveFacts
        var pgBackRest: PgBackRestArchive?
    }

    /// Only with `archive_mode = always` does a standby have an archiver. Time before the server's start is not held against it.
    static let text: String = """
        SELECT current_setting('archive_mode'),
          CASE WHEN coalesce(current_setting('archive_library', true), '') = '' THEN current_setting('archive_command') END,
          waiting.files,
          extract(epoch FROM now() - waiting.since)::bigint,
          extract(epoch FROM now() - greatest(waiting.since, last_archived_time))::bigint,
          CASE WHEN last_failed_time > coalesce(last_archived_time, '-infinity') THEN last_failed_wal END,
          floor(extract(epoch FROM last_archived_time))::bigint
        FROM pg_stat_archiver,
          (SELECT count(*) AS files, greatest(min(modification), pg_postmaster_start_time()) AS since
            FROM pg_ls_archive_statusdir()
            WHERE name LIKE '%.ready' AND current_setting('archive_mode') <> 'off'
              AND (current_setting('archive_mode') = 'always' OR NOT pg_is_in_recovery())) waiting
        """

    /// nil when the row is not that of `text`.
    static func read(row: [String?]) -> Answer? {
        guard row.count == 7, let mode = row[0], let files = row[2].flatMap({ Int($0) }) else { return nil }
        let pgBackRest: PgBackRestArchive? = row[1].flatMap { PgBackRestArchive(archiveCommand: $0) }
        var facts = ArchiveFacts(isEnabled: mode != "off")
        facts.usesPgBackRest = pgBackRest != nil
        facts.lastArchivedAt = row[6].flatMap { Int64($0) }
        if files > 0 {
            facts.waitingFiles = files
            facts.waitingSeconds = max(0, row[3].flatMap { Int64($0) } ?? 0)
            facts.stalledSeconds = max(0, row[4].flatMap { Int64($0) } ?? 0)
            facts.failedFile = row[5]
        }
        return Answer(facts: facts, pgBackRest: pgBackRest)
    }
}
