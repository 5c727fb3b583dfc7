import ClusterModel
import Host
import LocalNode
import Operations
import PostgresControl

/// What a stanza holds before `backup setup` writes to it, whichever cluster has put it there.
struct RepositorySurvey: Sendable {
    /// The repositories that hold WAL or a backup.
    private let used: [BackupStanza.Repository]
    private let configuration: PgBackRestConfiguration

    /// - Throws: If a repository could not be read. One without the stanza is empty.
    init(info: JSONValue, configuration: PgBackRestConfiguration) throws(BastionError) {
        let repositories: [BackupStanza.Repository] = try BackupStanza(info: info, systemIdentifier: nil).repositories
        if let failed = repositories.first(where: { $0.error != nil && !$0.lacksStanza }) {
            throw Self.unreadable(failed.errorLines, configuration)
        }
        used = repositories.filter(\.isUsed)
        self.configuration = configuration
    }

    /// Changes nothing but a temporary file.
    static func read(with configuration: PgBackRestConfiguration, on server: LocalServer) async throws(BastionError) -> RepositorySurvey {
        let scratch: ScratchDirectory = try ScratchDirectory(in: TemporaryPlace.choose(among: TemporaryPlace.shared))
        defer { scratch.delete() }
        let file: String = scratch.path + "/pgbackrest.conf"
        try SiteFile(path: file, text: configuration.text).write(for: server.account)
        let options: [String] = ["--output=json", "--log-level-console=off", "--log-level-stderr=error"]
        let outcome: ExternalTool.Outcome = try await server.run(
            ["pgbackrest", "--config=\(file)", "--stanza=\(configuration.stanza)"] + options + ["info"], timeout: .seconds(600))
        guard outcome.exitStatus == 0 else { throw unreadable(outcome.errorLines, configuration) }
        return try RepositorySurvey(info: try JSONParser.parse(outcome.output), configuration: configuration)
    }

    var hasBackups: Bool { used.contains { !$0.allBackups.isEmpty } }

    /// Safety: a copy has its original's system identifier, so pgBackRest accepts its WAL, and a restore follows its newer timeline.
    ///
    /// - Parameter own: Whether this cluster already archives to the repository with that number.
    func requireUnused(except own: (Int64) -> Bool) throws(BastionError) {
        guard let number = used.map(\.key).first(where: { !own($0) }) else { return }
        throw refusal(
            .preconditionFailed, "repository_in_use",
            "stanza \(configuration.stanza) in repo\(number) has WAL or backups, and is not the archive of this cluster",
            detail: "If this cluster is a copy and wrote there, a restore of the original would return the copy's data.",
            hint: "name a new place with --repo; only if the cluster that wrote there is this one, or is gone for good, add --take-over")
    }

    /// For the plan: what pgBackRest deletes at the latest with the next full backup.
    ///
    /// - Parameter now: Seconds since 1970.
    func expiries(now: Int64) -> [String] {
        used.compactMap { (repository: BackupStanza.Repository) -> String? in
            let name: String = "repo\(repository.key)-retention-full"
            guard let limit = configuration.valueForBackup(of: name).flatMap({ Int32($0) }), limit > 0 else { return nil }
            let all: [BackupStanza.Backup] = repository.allBackups.filter { $0.type == DataBackup.Kind.full.rawValue }
            // Source: by time, the newest backup that is older than the period stays. A full backup counts itself.
            let expiring: ArraySlice<BackupStanza.Backup> =
                configuration.valueForBackup(of: name + "-type") == "time"
                ? all.filter { $0.finishedAt < now - Int64(limit) * 86_400 }.dropLast() : all.dropLast(Int(limit) - 1)
            guard !expiring.isEmpty else { return nil }
            return "with \(name)=\(limit), pgBackRest deletes \(expiring.map(\.label).joined(separator: ", ")), with their WAL and the "
                + "backups that depend on them, at the latest with the next full backup"
        }
    }

    private static func unreadable(_ lines: [String], _ configuration: PgBackRestConfiguration) -> BastionError {
        let text: String = Redactor(secrets: configuration.secrets).redact(text: lines.prefix(2).joined(separator: " "))
        return BastionError(
            .failed, "could not read pgBackRest's repository", detail: VisibleText.line(text),
            hint: "check the location, the credentials and the passphrase; a new cluster needs a new place")
    }
}
