import ClusterModel

extension BackupOperations {
    package static let drill: OperationDefinition = OperationDefinition(
        name: "backup.drill", summary: "test a restore without changing this node",
        discussion: """
            Verifies the backup, restores the cluster state into a scratch directory and starts an isolated member on it.
            --data also restores the PostgreSQL data there, replays the WAL archive, runs a query, and reads every page
            as `verify` does, without a rate limit. It reports the RTO (time until the query returned) and the RPO
            (age of the last recovered commit). Every option about the data implies --data. The directory is deleted
            afterwards, and a drill that passed is recorded in the cluster.
            Without --data, it fails after the state was drilled if the cluster's table data has no restorable backup.
            """,
        parameters: [
            ParameterDefinition(
                name: "archive", kind: .text, help: "path, URL, id, latest, latest-verified or @TIME", position: 0, defaultText: "latest"),
            ParameterDefinition(name: "temp", kind: .text, help: "parent of the scratch directory; with --data the default is /var/tmp"),
            directory, identity,
            ParameterDefinition(name: "override", kind: .textList, help: "skip this check", example: "unauthenticated"),
            ParameterDefinition(name: "data", kind: .flag, help: "also restore the PostgreSQL data"),
            ParameterDefinition(
                name: "query", kind: .text, help: "SQL to run on the restored data; an error, false or NULL fails the drill"),
            ParameterDefinition(name: "database", kind: .text, help: "database for the query; default: that of postgresql.connect_dsn"),
            ParameterDefinition(name: "max_rto", kind: .duration, help: "fail if the restore takes longer", example: "30m"),
            ParameterDefinition(name: "max_rpo", kind: .duration, help: "fail if the last recovered commit is older", example: "5m"),
        ] + BackupDrillInput.dataParameters,
        scope: .offline, errorCodes: [.failed, .preconditionFailed, .integrity, .notFound, .invalidData, .io],
        examples: ["pgbastion backup drill", "pgbastion backup drill --data --query \"SELECT count(*) FROM orders\" --max-rpo 5m"])
}

/// The parameters of `backup drill`.
package struct BackupDrillInput: Codable, Sendable, DataRestoreOptions {
    package static let defaultQuery: String = "SELECT count(*) || ' databases' FROM pg_database"

    package var archive: String?
    package var temp: String?
    package var dir: String?
    package var identity: String?
    package var override: [String]?
    package var data: Bool?
    package var query: String?
    package var database: String?
    package var maxRto: DurationValue?
    package var maxRpo: DurationValue?
    package var method: String?
    package var dataBackup: String?
    package var target: String?
    package var targetTimeline: String?
    package var targetExclusive: Bool?

    package var restoresData: Bool { data == true || selectsData || query != nil || database != nil || maxRto != nil || maxRpo != nil }
}

/// The result of `backup drill`.
package struct BackupDrillOutput: OperationOutput {
    package struct Postgres: Codable, Sendable, Hashable {
        /// Limit: rows of the query that are reported.
        private static let maximumRows: Int = 20

        package var method: String
        package var lsn: String
        @Nullable package var lastCommitAt: String?
        /// Columns are separated by `|`, as by `psql -At`.
        package var rows: [String]
        package var verification: Verification
        package var rtoSeconds: Double
        @Nullable package var rpoSeconds: Double?

        package init(
            method: String, point: RecoveredPoint, rows: [[String?]], verification: Verification, rtoSeconds: Double, rpoSeconds: Double?
        ) {
            self.verification = verification
            self.method = method
            self.lsn = "\(point.lsn)"
            self.rows = rows.prefix(Self.maximumRows).map { row in row.map { $0 ?? "" }.joined(separator: "|") }
            self.rtoSeconds = rtoSeconds
            self.lastCommitAt = point.lastCommitAt
            self.rpoSeconds = rpoSeconds
        }

        package func failures(against input: BackupDrillInput) -> [String] {
            var found = rows == ["f"] ? ["the query returned false"] : []
            if let first = verification.findings.first {
                found.append("\(VisibleText.line(first.place)) is damaged; run `pgbastion verify`, then take a full backup of intact data")
            } else if verification.error != nil {
                found.append("the restored pages could not be verified")
            }
            if let limit = input.maxRto, rtoSeconds > limit.duration.inSeconds { found.append("the RTO is not within \(limit)") }
            if let limit = input.maxRpo, rpoSeconds ?? .infinity > limit.duration.inSeconds {
                found.append("the RPO is not within \(limit)")
            }
            return found
        }

        fileprivate var lines: [String] {
            let commit = lastCommitAt.map { "last commit at \($0)" } ?? "no commit after the base backup"
            return ["recovered   with \(method) to LSN \(lsn), \(commit)"]
                + (rows.isEmpty ? ["no rows"] : rows).map { "query       \(VisibleText.line($0))" }
                + verification.lines.map(VisibleText.line) + [
                    "RTO         \(DecimalText.oneDigit(rtoSeconds)) s",
                    "RPO         \(rpoSeconds.map { DecimalText.oneDigit($0) + " s" } ?? "unknown")",
                ]
        }
    }

    package var id: String
    package var ok: Bool
    package var stateSHA256: String
    package var durationSeconds: Double
    package var steps: [String]
    /// Only with `--data`.
    @Nullable package var postgres: Postgres?
    package var failures: [String]

    package init(id: String, stateSHA256: String, durationSeconds: Double, steps: [String], postgres: Postgres?, failures: [String]) {
        self.id = id
        self.ok = failures.isEmpty
        self.stateSHA256 = stateSHA256
        self.durationSeconds = durationSeconds
        self.steps = steps + (postgres?.lines ?? [])
        self.failures = failures
        self.postgres = postgres
    }

    package var names: [String] { [id] }
    package var exitStatus: Int32 { ok ? 0 : ErrorCode.failed.exitStatus }
    package var text: String {
        let verdict = ok ? "passed in \(DecimalText.oneDigit(durationSeconds)) s" : "failed: \(failures.joined(separator: "; "))"
        return (steps + ["drill of \(id) \(verdict)"]).joined(separator: "\n")
    }
}
