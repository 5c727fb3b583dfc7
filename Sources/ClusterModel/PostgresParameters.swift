/// Which settings of PostgreSQL an operator may manage for the whole cluster (X07).
package enum PostgresParameterRules {
    /// Given to the server at its start; a change needs a restart.
    package static let commandLine = [
        "max_connections", "max_worker_processes", "max_wal_senders", "max_prepared_transactions",
        "max_locks_per_transaction", "max_replication_slots", walLevel,
    ]
    /// D58: must not be smaller on a replica than on the primary.
    ///
    /// PostgreSQL demands that of the sizes. Of `wal_level` it does not, since a replica replays whatever its primary wrote; but a
    /// server writes by its own level from its promotion on, and its logical slots cannot be used below `logical`. Raised on the
    /// replicas first and on the primary last, `logical` is there for a consumer only when every candidate can go on with it.
    package static let replicaMinimum: Set<String> = Set(commandLine).subtracting(["max_replication_slots"])

    /// Smallest values with which pgbastion itself can still work.
    package static let least: [String: Int] = ["max_connections": 20, "max_wal_senders": 4, "max_replication_slots": 4]

    package static let walLevel = "wal_level"
    /// The values of `wal_level` in PostgreSQL's order.
    private static let levels = ["minimal", "replica", "logical"]

    /// The value of one of `commandLine` as a number, so that all of them can be compared.
    package static func number(_ text: String, of name: String) -> Int? {
        name == walLevel ? levels.firstIndex(of: text.lowercased()) : Int(text)
    }

    /// As PostgreSQL reads it.
    package static func text(_ number: Int, of name: String) -> String {
        name == walLevel && levels.indices.contains(number) ? levels[number] : "\(number)"
    }

    /// Why `name` cannot be managed for the whole cluster without an override; nil: it can.
    package static func refusal(of name: String) -> String? {
        guard isName(name) else { return "\"\(name.prefix(64))\" is not the name of a setting" }
        switch SettingScope(name: name) {
        case .cluster: return nil
        case .privileged: return "\"\(name)\" can run programs, load code or name files on every node"
        case .node: return "\"\(name)\" is a setting of one node"
        case .reserved: return "\"\(name)\" belongs to pgbastion or protects what it promises"
        }
    }

    /// Whether the cluster state can hold `name` from `FeatureLevel.settingScopes` on.
    package static func isStorable(name: String) -> Bool {
        isName(name) && [.cluster, .privileged].contains(SettingScope(inClusterState: name))
    }

    /// Whether `name` can be set for the whole cluster, with an override if need be.
    package static func isManageable(name: String) -> Bool { isName(name) && [.cluster, .privileged].contains(SettingScope(name: name)) }

    /// The settings that need an override and that `SpellingRule` allows as well.
    package static let archiving: Set<String> = ["archive_command", "archive_library", "restore_command"]

    /// Lists of libraries. A missing one stops the server from starting, or every session.
    package static let libraryLists: Set<String> = ["shared_preload_libraries", "session_preload_libraries"]

    /// Any text is a valid command, and it may hold a secret that must not appear in a process list.
    package static func isCommand(name: String) -> Bool { name.hasSuffix("command") }

    /// The check `pgconfig.allowed`: why these changes are refused; nil: they are not.
    package static func refusal(set values: [String: String], unset: Set<String>, overrides: Set<String>) -> BastionError? {
        let id = "pgconfig.allowed"
        let set: Set<String> = Set(values.keys)
        let refused = (set.sorted() + unset.sorted()).compactMap { name -> FailedCheck? in
            let bypassesWait: Bool = name == SynchronousCommit.name && SynchronousCommit.bypassesWait(value: values[name])
            guard let refusal = bypassesWait ? values[name].map(SynchronousCommit.danger) : refusal(of: name) else { return nil }
            // What an earlier release has stored can be unset.
            let isPossible: Bool = set.contains(name) ? isManageable(name: name) : isStorable(name: name)
            guard isPossible else { return FailedCheck(id: id, path: name, actual: refusal) }
            guard set.contains(name), !overrides.contains(id) else { return nil }
            return FailedCheck(id: id, path: name, actual: refusal, overridable: true)
        }
        guard let first = refused.first else { return nil }
        let localHint: String? =
            set.contains { SettingScope(name: $0) == .node } ? "set it in postgresql.local_parameters of each node's configuration" : nil
        return BastionError(
            .preconditionFailed, "refused: \(first.actual ?? "")",
            detail: refused.map { "check \(id): \($0.actual ?? "")." }.joined(separator: "\n") + " Nothing was changed.",
            hint: refused.allSatisfy(\.overridable) ? "an administrator may pass it with `--override \(id)`" : localHint, checks: refused)
    }

    /// Lower case, at most 63 bytes; an extension's name has one dot.
    package static func isName(_ text: String) -> Bool {
        let parts = text.split(separator: ".", omittingEmptySubsequences: false)
        guard text.utf8.count <= 63, parts.count <= 2 else { return false }
        return parts.allSatisfy { part in
            guard let first = part.utf8.first, first < 48 || first > 57 else { return false }
            return part.utf8.allSatisfy { ($0 >= 97 && $0 <= 122) || ($0 >= 48 && $0 <= 57) || $0 == 95 }
        }
    }

    /// Why `value` cannot be the value of `name` in a file of one line per setting; nil: it can.
    package static func problem(with value: String, of name: String) -> String? {
        guard value.utf8.count <= 4096 else { return "the value is longer than 4096 bytes" }
        guard value.utf8.allSatisfy({ $0 >= 32 && $0 != 127 }) else { return "the value has a control character" }
        if name == "wal_sender_timeout" {
            // A lost replica leaves the synchronous set only after this time, and 0 would turn that off.
            let isInRange: Bool = SettingDefinition.number(value, unit: "s", assuming: "ms").map { (5...600).contains($0) } ?? false
            return isInRange ? nil : "the value must be from 5s to 10min"
        }
        guard commandLine.contains(name) else { return nil }
        if name == walLevel {
            if value == "minimal" { return "with `minimal` replication and base backups are impossible; use `replica` or `logical`" }
            return levels.contains(value) ? nil : "the value must be `replica` or `logical`"
        }
        guard let number = Int(value), number >= 0 else { return "the value must be a whole number" }
        guard number >= least[name] ?? 0 else { return "the value must be at least \(least[name] ?? 0)" }
        return nil
    }
}

/// The managed settings as everybody sees them.
package struct PostgresParametersView: Sendable, Codable, Hashable {
    package var values: [String: String]
    package var version: UInt64
    /// RFC 3339.
    package var updatedAt: String
    package var updatedBy: String
    package init(values: [String: String], version: UInt64, updatedAt: String, updatedBy: String) {
        self.values = values
        self.version = version
        self.updatedAt = updatedAt
        self.updatedBy = updatedBy
    }
}

/// One setting of one running server.
package struct SettingFacts: Sendable, Codable, Hashable {
    package var name: String
    /// As `SHOW` prints it.
    package var value: String
    /// As written in a file, without conversion to another unit; nil: from no file.
    package var fileValue: String?
    package var pendingRestart: Bool
    package init(name: String, value: String, fileValue: String?, pendingRestart: Bool) {
        self.name = name
        self.value = value
        self.fileValue = fileValue
        self.pendingRestart = pendingRestart
    }
}
