import ClusterModel

/// Reads every page of one running server, in four passes that cover each other's blind spots. It changes no database.
struct Verifier: Sendable {
    struct Outcome: Sendable {
        let result: Verification
        let coverage: StructurePass.Coverage
        /// The databases in which amcheck has found damage.
        let failedAmcheck: [String]
    }

    /// Of all its sessions.
    static let applicationName: String = "pgbastion_verify"
    /// Limit: a result other than success counts only from the last attempt.
    static let attempts: Int = 3

    let input: PostgresSettingsInput
    /// 0: no limit.
    let bytesPerSecond: UInt64
    /// Receives a line about the present pass.
    let progress: @Sendable (String) -> Void

    var sessions: DatabaseSessions {
        var parameters: [String: String] = LocalConnection.parameters(input)
        // Safety: with an operator's values, reading a damaged page would accept or erase it.
        let own: [String: String] = ["ignore_checksum_failure": "off", "zero_damaged_pages": "off", "client_min_messages": "warning"]
        parameters["options", default: ""] += " " + SessionOptions.text(own)
        parameters["application_name"] = Self.applicationName
        return DatabaseSessions(parameters: parameters)
    }

    func run() async -> Outcome {
        let start: ContinuousClock.Instant = .now
        var result: Verification = Verification()
        var coverage: StructurePass.Coverage = StructurePass.Coverage()
        var pageFindings: Int = 0
        do throws(BastionError) {
            let layout: PageLayout = try await PageLayout(sessions: sessions)
            var pages: [DamagedPage] = []
            // A pass that fails does not keep the others from finding the cause.
            do throws(BastionError) {
                let bytes: UInt64 = try await HeaderPass(verifier: self, layout: layout).run(found: &pages)
                result.checked.append("the page headers of \(SizeValue(bytes: bytes))")
            } catch { result.fail(error) }
            var checksumsAreRead: Bool = false
            if layout.hasChecksums {
                do throws(BastionError) {
                    checksumsAreRead = try await ChecksumPass(verifier: self, layout: layout).run(found: &pages)
                    if checksumsAreRead {
                        result.checked.append("the checksums, by a base backup that was discarded")
                    } else {
                        result.leaveOut("checksums: a server in recovery needs full_page_writes = on for that")
                    }
                } catch { result.fail(error) }
            } else {
                result.leaveOut("checksums, which this cluster lacks: a changed value in a row is not found; `pg_checksums` enables them")
            }
            for finding in await PageNames(sessions: sessions, layout: layout).findings(for: pages) { result.add(finding) }
            try await FilePass(verifier: self, layout: layout).run(result: &result)
            pageFindings = result.findings.count
            coverage = try await StructurePass(verifier: self, layout: layout).run(result: &result)
            result.isComplete = result.error == nil && (checksumsAreRead || coverage.lacking.isEmpty && !coverage.lacksRelation)
        } catch { result.fail(error) }
        result.durationSeconds = start.duration(to: .now).inSeconds
        return Outcome(result: result, coverage: coverage, failedAmcheck: result.findings.dropFirst(pageFindings).compactMap(\.database))
    }

    /// A database that was dropped meanwhile is no loss. This also ends a pass if the server is gone.
    func hasDatabase(_ name: String) async throws(BastionError) -> Bool { try await sessions.names().contains(name) }

    /// Cancels the statements of any verification on this server. A session whose client is gone ends with its statement.
    func cancelStatements() async throws(BastionError) {
        try await DatabaseSessions(parameters: LocalConnection.parameters(input)).run(
            "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE application_name = '\(Self.applicationName)'", in: nil,
            purpose: "stop the verification", within: .seconds(10))
    }

    /// Waits until `bytes`, whose reading began at `start`, are within the rate.
    func pace(bytes: UInt64, since start: ContinuousClock.Instant) async throws(BastionError) {
        do {
            try Task.checkCancellation()
            if bytesPerSecond > 0 { try await Task.sleep(until: start + .seconds(Double(bytes) / Double(bytesPerSecond))) }
        } catch {
            throw BastionError(.interrupted, "the verification was stopped")
        }
    }
}

/// The sizes with which a server was built, and whether its pages have checksums.
struct PageLayout: Sendable {
    let blockBytes: Int
    let blocksPerFile: UInt64
    let hasChecksums: Bool
}

extension PageLayout {
    init(sessions: DatabaseSessions) async throws(BastionError) {
        let question: String = "SELECT database_block_size, blocks_per_segment, current_setting('data_checksums') FROM pg_control_init()"
        let row: [String] = try await sessions.run(question, in: nil, purpose: "ask the server").first?.rows.first?.compactMap(\.self) ?? []
        guard row.count == 3, let bytes = Int(row[0]), let blocks = UInt64(row[1]) else {
            throw BastionError(.failed, "could not read the server's block size")
        }
        self.init(blockBytes: bytes, blocksPerFile: blocks, hasChecksums: row[2] == "on")
    }
}
