import ClusterModel
import Host

/// Lets the server verify its checksums in a base backup that goes nowhere.
///
/// `psql` sends the command. Unlike `pg_basebackup`, it needs no replication line in `pg_hba.conf`, and can discard the archives of all
/// tablespaces where the server has no target `blackhole`.
struct ChecksumPass: Sendable {
    /// A line of `psql` that matters.
    enum Message: Sendable, Hashable {
        case mismatch(path: String, block: UInt64, stored: UInt16)
        /// The server names only the first five pages of a file.
        case total(path: String, count: Int)
        /// The error that ends a backup with mismatches, after it has read everything.
        case verdict
        case error(String)

        init?(line: String) {
            if let match = line.wholeMatch(of: /WARNING:  checksum verification failed in file "(.*)", block (\d+): .* expected (\w+)/),
                let block = UInt64(match.2), let stored = UInt16(match.3, radix: 16)
            {
                self = .mismatch(path: String(match.1), block: block, stored: stored)
            } else if let match = line.wholeMatch(of: /WARNING:  file "(.*)" has a total of (\d+) checksum .*/), let count = Int(match.2) {
                self = .total(path: String(match.1), count: count)
            } else if line == "ERROR:  checksum verification failure during base backup" {
                self = .verdict
            } else if line.hasPrefix("WARNING:") || line.hasPrefix("NOTICE:") {
                return nil
            } else {
                self = .error(line)
            }
        }
    }

    private static let namedPerFile: Int = 5
    /// Limit: messages that are kept.
    private static let maximumMessages: Int = 10_000
    private static let freeSenders: String = "SELECT current_setting('max_wal_senders')::int - count(*) FROM pg_stat_replication"
    private static let position: String = """
        SELECT backup_streamed, backup_total FROM pg_stat_progress_basebackup JOIN pg_stat_activity USING (pid)
        WHERE application_name = '\(Verifier.applicationName)'
        """

    let verifier: Verifier
    let layout: PageLayout

    /// - Returns: False if the server is in recovery and has replayed WAL without full-page writes: it then refuses every base backup.
    func run(found: inout [DamagedPage]) async throws(BastionError) -> Bool {
        try await verifier.pace(bytes: 0, since: .now)
        let free: String? = try await verifier.sessions.run(Self.freeSenders, in: nil, purpose: "count the WAL senders").first?.value
        guard free.flatMap({ Int($0) }) ?? 0 >= 2 else {
            throw BastionError(
                .preconditionFailed, "cannot verify the checksums: no WAL sender would be left for a replica", hint: "raise max_wal_senders"
            )
        }
        verifier.progress("checksums, waiting for a checkpoint")
        let watcher: Task<Void, any Error> = Task { try await reportProgress() }
        defer { watcher.cancel() }
        let kept: LiveValue<[Message]> = LiveValue([])
        let result: ProgramResult = try await ProgramRunner(following: verifier.input).run("psql", try await arguments()) { line in
            // Only one stream has lines.
            if let message = Message(line: line), kept.value.count < Self.maximumMessages { kept.value.append(message) }
        }
        found += kept.value.compactMap { page(of: $0) }
        if result.errors.contains(where: { $0.hasPrefix("ERROR:") && $0.contains("full_page_writes") }) { return false }
        let hasFailed: Bool = result.errors.contains { if case .error = Message(line: $0) { true } else { false } }
        guard result.succeeded, !hasFailed else { throw result.error("could not verify the checksums") }
        let hasMismatch: Bool = kept.value.contains { if case .mismatch = $0 { true } else { false } }
        if kept.value.contains(.verdict), !hasMismatch { throw result.error("could not read which checksums are wrong") }
        return true
    }

    private func arguments() async throws(BastionError) -> [String] {
        var parameters: [String: String] = verifier.sessions.parameters
        parameters["dbname"] = try await verifier.sessions.run("SELECT current_database()", in: nil, purpose: "connect").first?.value
        parameters["replication"] = "database"
        let target: String = parameters.sorted { $0.key < $1.key }.map { "\($0.key)='\($0.value.escaping("'\\", with: "\\"))'" }
            .joined(separator: " ")
        let version: PostgresVersion = DataDirectory.version(verifier.input.dataDirectory) ?? .oldest
        // Source: PostgreSQL manual, "Streaming Replication Protocol": MAX_RATE is from 32 kB to 1 GB.
        let rate: UInt64? = verifier.bytesPerSecond == 0 ? nil : min(max(verifier.bytesPerSecond >> 10, 32), 1 << 20)
        // psql takes the row that follows the data for a failure, without a message. Its exit status is that of the last command.
        return [
            "-X", "-q", "-w", "-o", "/dev/null", "-v", "VERBOSITY=terse", "-d", target,
            "-c", version.discardedBackupCommand(kilobytesPerSecond: rate), "-c", "SELECT 1",
        ]
    }

    private func page(of message: Message) -> DamagedPage? {
        switch message {
        case .mismatch(let path, let block, let stored):
            let absolute: String = path.hasPrefix("/") ? path : verifier.input.dataDirectory + "/" + path.trimmingPrefix("./")
            // A page that was read while it was written has another checksum by now, or its file is gone.
            if Files.isMissing(absolute) { return nil }
            if let now = OpenFile(absolute)?.read(count: 2, at: Int(block) * layout.blockBytes + 8),
                now != withUnsafeBytes(of: stored, { [UInt8]($0) })
            {
                return nil
            }
            return DamagedPage(path: absolute, block: block, problem: "the checksum is wrong")
        case .total(let path, let count) where count > Self.namedPerFile:
            return DamagedPage(path: path, block: nil, problem: "\(count) pages of the file \"\(path)\" have a wrong checksum")
        case .total, .verdict, .error: return nil
        }
    }

    private func reportProgress() async throws {
        let session: SQLSession = verifier.sessions.session(in: nil)
        while true {
            try await Task.sleep(for: .seconds(2))
            let row: [String?] = try await session.run(Self.position, within: .seconds(60)).first?.rows.first ?? []
            let sizes: [SizeValue] = row.compactMap { $0.flatMap { UInt64($0) } }.map { SizeValue(bytes: $0) }
            if sizes.count == 2, !Task.isCancelled { verifier.progress("checksums, \(sizes[0]) of \(sizes[1])") }
        }
    }
}
