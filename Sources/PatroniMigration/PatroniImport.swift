import ClusterModel
import ConfigFiles
import Glibc
import Host
import LocalNode
import Operations

/// `migrate patroni`: reports what becomes of Patroni's configuration, and writes pgbastion's.
package struct PatroniImport: Sendable {
    private let input: MigratePatroniInput
    private let file: String

    package init(input: MigratePatroniInput, configurationPath: String) {
        self.input = input
        file = input.out ?? configurationPath
    }

    package func run() async throws(BastionError) -> OperationResult {
        guard input.write == true || (input.out == nil && input.force != true && input.tokenFile == nil) else {
            throw BastionError(.usage, "--out, --force and --token-file need --write")
        }
        let source: PatroniSource = try await PatroniSource.find(path: input.from, isOffline: input.offline == true)
        let translation: PatroniTranslation = try PatroniTranslation(source: source, file: file, overrides: input.set ?? [])
        let obstacles: [String] = translation.missing + source.obstacles
        let changes: [String] = changes(translation, from: source)
        let written: [String] = input.write == true ? try write(translation, from: source) : []
        let remarks: [String] = changes.map { "change: \(VisibleText.line($0))" } + obstacles.map { "obstacle: \($0)" }
        var result: OperationResult = OperationResult(
            text: (report(translation, from: source) + remarks + written).joined(separator: "\n"),
            data: data(translation, from: source, obstacles: obstacles, changes: changes),
            names: translation.rows.filter { $0.status == .unsupported }.map(\.key), warnings: warnings(about: source))
        if translation.unsupportedCount > 0 || !obstacles.isEmpty { result.exitStatus = 2 }
        return result
    }

    // MARK: The report

    /// Empty unless the server is on this machine. The synchronous standbys are taken over from Patroni.
    private func changes(_ translation: PatroniTranslation, from source: PatroniSource) -> [String] {
        guard source.hasLocalServer, translation.missing.isEmpty else { return [] }
        let configuration: NodeConfiguration
        // Writing the file reports what is wrong with it.
        do { configuration = try translation.draft.text.parsed(as: file) } catch { return [] }
        return configuration.adoptionChanges ?? []
    }

    private func report(_ translation: PatroniTranslation, from source: PatroniSource) -> [String] {
        var table: TextTable = TextTable("KEY", "FROM", "STATUS", "NOTE")
        for row in translation.rows { table.add(row.key, row.isDynamic ? "dynamic" : "local", row.status.title, row.note) }
        let counts: [String] = KeyVerdict.Status.allCases.map { status in
            "\(translation.rows.count { $0.status == status }) \(status.title)"
        }
        var origin: String = "local configuration: \(source.path ?? "PATRONI_* variables"); dynamic: \(source.dynamicSource.rawValue)"
        if source.hasLocalServer, let file = source.configFile { origin += "; server: \(file)" }
        return [VisibleText.line(origin), "", table.text, "", counts.joined(separator: ", ")]
    }

    private func data(_ translation: PatroniTranslation, from source: PatroniSource, obstacles: [String], changes: [String]) -> JSONValue {
        let keys: [JSONValue] = translation.rows.map { row in
            [
                "key": .string(row.key), "from": row.isDynamic ? "dynamic" : "local", "status": .string(row.status.rawValue),
                "note": .string(row.note),
            ]
        }
        let replicas: [JSONValue] = (source.cluster?.members ?? []).filter { !$0.isLeader }.map {
            ["name": .string($0.name), "address": .string($0.host)]
        }
        return .record([
            ("source", .optional(source.path)), ("dynamic_source", .string(source.dynamicSource.rawValue)),
            ("node", .optional(source.name)),
            ("is_primary", source.isPrimary.map { .bool($0) } ?? .null), ("paused", source.cluster.map { .bool($0.isPaused) } ?? .null),
            ("replicas", .array(replicas)), ("synchronous", .bool(source.inheritedStandbys != nil)), ("keys", .array(keys)),
            ("unsupported", .integer(translation.unsupportedCount)), ("obstacles", .array(obstacles.map { .string($0) })),
            ("path", .optional(input.write == true ? file : nil)), ("changes", .array(changes.map { .string($0) })),
        ])
    }

    private func warnings(about source: PatroniSource) -> [String] {
        var warnings: [String] = source.apiFailure.map { [$0.message + ($0.detail.map { ": " + $0 } ?? "")] } ?? []
        if source.dynamicSource == .bootstrap { warnings.append("bootstrap.dcs lacks every later change by `patronictl edit-config`") }
        if !source.hasLocalServer, let file = source.configFile, Files.exists(file) {
            warnings.append("\(file) is ignored: nothing shows that this Patroni has managed that server")
        }
        if source.isPrimary == nil { warnings.append("this node's role is unknown, so neither raft.bootstrap nor raft.join is set") }
        if source.cluster?.members.count == 2 {
            warnings.append("with two nodes, losing either one stops the primary: add a witness right after the migration")
        }
        return warnings
    }

    // MARK: Writing

    /// - Returns: What was written, for the report.
    private func write(_ translation: PatroniTranslation, from source: PatroniSource) throws(BastionError) -> [String] {
        guard translation.missing.isEmpty else {
            throw refusal("the configuration is incomplete", lines: translation.missing, hint: "supply the missing values")
        }
        guard translation.unsupportedCount == 0 || input.acceptUnsupported == true else {
            throw refusal(
                "Patroni's configuration has unsupported keys",
                lines: translation.rows.filter { $0.status == .unsupported }.map { "\($0.key): \($0.note)" },
                hint: "if you can do without them, add --accept-unsupported, or -p accept_unsupported=true to the runbook")
        }
        let target: SiteFile = translation.draft.text.file(at: file)
        guard !target.exists || input.force == true else { throw refusal("the file \"\(file)\" exists", hint: "replace it with --force") }
        let configuration: NodeConfiguration = try translation.draft.text.parsed(as: file)
        var files: [SiteFile] = [try token(for: configuration), target].compactMap(\.self)
        if target.exists {
            files.insert(
                SiteFile(path: file + ".old", text: String(decoding: try PatroniConfiguration.read(file: file), as: UTF8.self)), at: 0)
        }
        let account: ServiceAccount = ServiceAccount(configuration)
        for file in files { try file.write(for: account) }
        let isUsual: Bool = Paths.absolute(file) == NodeConfiguration.defaultPath
        return files.map { "wrote \($0.path)" } + (isUsual ? account.createBackupDirectory(configuration.backup) : [])
    }

    /// nil if the node has the right one already.
    private func token(for configuration: NodeConfiguration) throws(BastionError) -> SiteFile? {
        guard let path = configuration.api.authTokenFile else { return nil }
        let exists: Bool = Files.isReachable(path)
        guard let tokenFile = input.tokenFile else {
            if exists { return nil }
            guard !configuration.raft.join else {
                throw refusal(
                    "a replica needs the primary's API token", hint: "copy \(path) from the primary, and name it with --token-file")
            }
            return .secret(nil, at: path)
        }
        let given: Secret = try TokenFile.token(in: tokenFile)
        guard exists, input.force != true else { return .secret(given, at: path) }
        guard try TokenFile.token(in: path) == given else {
            throw refusal("the file \"\(path)\" exists and has another token", hint: "replace it with --force")
        }
        return nil
    }

    private func refusal(_ message: String, lines: [String] = [], hint: String) -> BastionError {
        BastionError(.preconditionFailed, message, detail: (lines + ["Nothing was written."]).joined(separator: "\n"), hint: hint)
    }
}
