import ClusterModel

/// `backup create`
package struct BackupCreateOutput: OperationOutput {
    package struct Node: Codable, Sendable {
        package var node: String
        @Nullable package var id: String?
        @Nullable package var path: String?
        package var copies: [String] = []
        @Nullable package var error: String?
        package init(node: String) { self.node = node }
    }

    /// Why nothing was stored; every other field about an archive is null then.
    @Nullable package var skipped: String?
    @Nullable package var id: String?
    @Nullable package var path: String?
    @Nullable package var sizeBytes: Int64?
    @Nullable package var sha256: String?
    package var series: String
    package var mode: String
    @Nullable package var term: Int64?
    @Nullable package var index: Int64?
    @Nullable package var stateSHA256: String?
    package var agreedBy: [String] = []
    package var unreachable: [String] = []
    package var verified = false
    package var pruned: [String] = []
    /// Good archives of the series afterwards.
    package var kept = 0
    package var encrypted: Bool = false
    /// With `--all-nodes`; the fields about a single archive are null then.
    package var nodes: [Node] = []
    /// Locations that hold a copy.
    package var copies: [String] = []
    /// Only with `--data`.
    package var dataBackup: DataBackup?
    package var durationSeconds = 0.0
    package var warnings: [String] = []

    package init(series: String, mode: String, skipped: String? = nil) {
        self.series = series
        self.mode = mode
        self.skipped = skipped
    }

    package var names: [String] { id.map { [$0] } ?? nodes.compactMap(\.id) }
    package var exitStatus: Int32 { nodes.contains { $0.error != nil } ? ErrorCode.incomplete.exitStatus : 0 }

    package var text: String {
        if let skipped { return "skipped: \(skipped)" }
        guard nodes.isEmpty else {
            var table = TextTable("NODE", "RESULT", "COPIES", "ARCHIVE")
            for row in nodes { table.add(row.node, row.error == nil ? "verified" : "failed", "\(row.copies.count)", row.path ?? "-") }
            return table.text
        }
        var agreed = "digest agreed by \(agreedBy.joined(separator: ", "))"
        if agreedBy.isEmpty { agreed = mode }
        if !unreachable.isEmpty { agreed += "; not asked: \(unreachable.joined(separator: ", "))" }
        let size = sizeBytes.map { SizeValue(bytes: UInt64(clamping: $0)).description } ?? "-"
        var lines = ["backup \(id ?? "-")  \(size)  \(verified ? "verified" : "not verified")  \(agreed)", path ?? "-"]
        lines += copies.map { "copy in \($0)" }
        lines.append("retention: kept \(kept), removed \(pruned.count)")
        if let dataBackup { lines.append(dataBackup.text) }
        return lines.joined(separator: "\n")
    }
}

/// `backup list`
package struct BackupListOutput: OperationOutput {
    package struct Row: Codable, Sendable, Hashable {
        package var name: String
        @Nullable package var id: String?
        @Nullable package var createdAt: String?
        @Nullable package var cluster: String?
        @Nullable package var series: String?
        @Nullable package var index: Int64?
        @Nullable package var mode: String?
        package var sizeBytes: Int64
        /// `good`, `unsealed`, `damaged`, `unreadable`, `quarantined`; on a workstation, `recorded`
        package var status: String
        package var keep: Bool
        /// The node that made it.
        @Nullable package var node: String?
        package var encrypted: Bool = false
        package var locations: [String] = []
        package init(name: String, sizeBytes: Int64, status: String, keep: Bool) {
            self.name = name
            self.sizeBytes = sizeBytes
            self.status = status
            self.keep = keep
        }
    }
    /// Of the cluster state.
    package var backups: [Row]
    /// Of the table data; absent without pgBackRest, and if it was not asked or did not answer.
    package var dataBackups: DataInventory?
    package var warnings: [String] = []
    package init(backups: [Row]) { self.backups = backups }
    package var names: [String] { backups.compactMap(\.id) }
    package var text: String { [stateText, dataBackups?.text].compactMap(\.self).joined(separator: "\n\n") }

    /// Copies of one archive that are in the same condition share a row.
    package mutating func add(copies row: Row) {
        guard let index = backups.lastIndex(where: { ($0.name, $0.status, $0.keep) == (row.name, row.status, row.keep) }) else {
            return backups.append(row)
        }
        let known: [String] = backups[index].locations
        backups[index].locations += row.locations.filter { !known.contains($0) }
    }

    private var stateText: String {
        guard !backups.isEmpty else { return "no backups of the cluster state were found here" }
        var table = TextTable("ID", "CREATED", "SERIES", "INDEX", "SIZE", "VERIFIED", "KEEP", "NODE", "LOCATION")
        for row in backups {
            table.add([
                row.id ?? row.name, row.createdAt ?? "-", row.series ?? "-", row.index.map { "\($0)" } ?? "-",
                SizeValue(bytes: UInt64(clamping: row.sizeBytes)).description, row.status == "good" ? "yes" : row.status,
                row.keep ? "yes" : "-", row.node ?? "-", row.locations.map { $0.prefix { $0 != "?" } }.joined(separator: ", "),
            ])
        }
        return table.text
    }
}

/// `backup verify`
package struct BackupVerifyOutput: OperationOutput {
    package struct Row: Codable, Sendable, Hashable {
        @Nullable package var id: String?
        package var name: String
        package var level: String
        /// `passed`, `unsealed`, `inconclusive`, `failed`, `unsupported`
        package var result: String
        package var problems: [String]
        @Nullable package var location: String?
        package init(id: String?, name: String, level: String, result: String, problems: [String]) {
            self.id = id
            self.name = name
            self.level = level
            self.result = result
            self.problems = problems
        }
    }
    package var results: [Row]
    package var warnings: [String] = []
    package var ok: Bool { results.allSatisfy { $0.result == "passed" } }
    package init(results: [Row]) { self.results = results }
    package var names: [String] { results.map { $0.id ?? $0.name } }
    package var exitStatus: Int32 {
        let results = Set(results.map(\.result))
        if results.contains("failed") { return 9 }
        if results.contains("unsupported") { return 65 }
        return results.isSubset(of: ["passed"]) ? 0 : 2
    }
    package var text: String {
        guard !results.isEmpty else { return "no backups" }
        let showsLocation = Set(results.map(\.location)).count > 1
        return results.map { row in
            [row.id ?? row.name, row.level, row.result, showsLocation ? row.location ?? "" : "", row.problems.joined(separator: "; ")]
                .filter { !$0.isEmpty }.joined(separator: "  ")
        }.joined(separator: "\n")
    }
}

/// `backup prune`
package struct BackupPruneOutput: OperationOutput {
    package struct Row: Codable, Sendable, Hashable {
        package var name: String
        @Nullable package var id: String?
        /// `keep`, `delete`, `ignore`
        package var decision: String
        package var reasons: [String]
        @Nullable package var location: String?
        package init(name: String, id: String?, decision: String, reasons: [String]) {
            self.name = name
            self.id = id
            self.decision = decision
            self.reasons = reasons
        }
    }
    package var archives: [Row]
    package var deleted: [String]
    package var quarantined: [String]
    package var warnings: [String]
    package init(archives: [Row], deleted: [String], quarantined: [String], warnings: [String]) {
        self.archives = archives
        self.deleted = deleted
        self.quarantined = quarantined
        self.warnings = warnings
    }
    package var names: [String] { deleted }
    package var text: String {
        guard !archives.isEmpty else { return "no backups" }
        var table = TextTable("ARCHIVE", "DECISION", "REASONS", "LOCATION")
        for row in archives { table.add([row.id ?? row.name, row.decision, row.reasons.joined(separator: "; "), row.location ?? "-"]) }
        return table.text
    }
}

/// `backup keep`, `backup unkeep`
package struct BackupKeepOutput: OperationOutput {
    package var id: String
    package var keep: Bool
    package init(id: String, keep: Bool) {
        self.id = id
        self.keep = keep
    }
    package var names: [String] { [id] }
    package var text: String { keep ? "\(id) is kept until `pgbastion backup unkeep`" : "the retention policy decides about \(id)" }
}

/// `backup diff`
package struct BackupDiffOutput: OperationOutput {
    package struct Change: Codable, Sendable, Hashable {
        package var path: String
        /// JSON text; null where there is nothing.
        @Nullable package var before: String?
        @Nullable package var after: String?
        package init(path: String, before: String?, after: String?) {
            self.path = path
            self.before = before
            self.after = after
        }
    }
    package var a: String
    package var b: String
    package var changes: [Change]
    package init(a: String, b: String, changes: [Change]) {
        self.a = a
        self.b = b
        self.changes = changes
    }
    package var text: String {
        guard !changes.isEmpty else { return "the states are equal" }
        return changes.map { VisibleText.line($0.text) }.joined(separator: "\n")
    }
}

extension BackupDiffOutput.Change {
    /// `- ` is only in the first archive, `+ ` only in the second.
    fileprivate var text: String {
        let name = path.hasSuffix("[]") ? String(path.dropLast(2)) : path
        return switch (before, after) {
        case (let before?, let after?): "\(name): \(shown(before)) -> \(shown(after))"
        case (let before?, nil): "- \(name): \(shown(before))"
        case (nil, let after?): "+ \(name): \(shown(after))"
        case (nil, nil): name
        }
    }

    private func shown(_ json: String) -> String {
        do throws(BastionError) {
            let value = try JSONParser.parse(Array(json.utf8))
            return value.members.map { record($0, value) } ?? shown(value)
        } catch {
            return json
        }
    }

    private func shown(_ value: JSONValue, of name: String = "") -> String {
        switch value {
        case .null: return "-"
        case .bool(let flag): return flag ? "true" : "false"
        case .number(let text):
            let isTime = name == "at" || name.hasSuffix("At")
            return isTime ? value.integer.map { WallTime(milliseconds: $0).description } ?? text : text
        // An identity is known by its beginning, as everywhere.
        case .string(let text): return text.utf8.count == 32 && text.allSatisfy(\.isHexDigit) ? String(text.prefix(8)) : text
        case .array(let elements): return "[\(elements.map { shown($0) }.joined(separator: ", "))]"
        case .object(let members): return "(\(record(members, value)))"
        }
    }

    private func record(_ members: [JSONValue.Member], _ value: JSONValue) -> String {
        // An event says itself what happened.
        if let time = value["at"], let kind = value["kind"]?.string, let text = value["text"]?.string {
            return "\(shown(time, of: "at")) \(kind): \(text)"
        }
        // A case without values is its name.
        if members.count == 1, members[0].value.members?.isEmpty == true { return members[0].name }
        return members.filter { !isForProgramsOnly($0.value) }.map { "\($0.name) \(shown($0.value, of: $0.name))" }.joined(separator: ", ")
    }

    /// Checksums, and what holds nothing.
    private func isForProgramsOnly(_ value: JSONValue) -> Bool {
        if let text = value.string { return text.isEmpty || text.utf8.count == 64 && text.allSatisfy(\.isHexDigit) }
        return value.elements?.isEmpty == true || value.members?.isEmpty == true
    }
}
