import BackupArchive
import ClusterModel
import ConfigFiles
import FailoverCore
import LocalNode
import Operations

/// `restore ARCHIVE --section pgconfig`: the managed settings of an archive, through the normal commands of the running cluster.
package struct RestoreSection: Sendable {
    package struct Plan: Sendable {
        package var archive: String
        package var cluster: String
        /// What will be set: name, present value or nil, archived value.
        package var changes: [(name: String, before: String?, after: String)]
        /// Managed now, and not in the archive.
        package var removals: [(name: String, before: String)]
        package var version: Int64

        package var isEmpty: Bool { changes.isEmpty && removals.isEmpty }
        package var lines: [String] {
            shownChanges.map { "\($0.name): \($0.before ?? "not managed") -> \($0.after ?? "not managed")" }
        }

        /// Changes and removals without free text.
        fileprivate var shownChanges: [(name: String, before: String?, after: String?)] {
            let all: [(String, String?, String?)] = changes.map { ($0.0, $0.1, $0.2) } + removals.map { ($0.0, $0.1, nil) }
            return all.map { name, before, after in
                let shown: (String) -> String = { FreeText.archived(setting: name, value: $0) }
                return (name, before.map(shown), after.map(shown))
            }
        }
    }

    package let configurationPath: String
    package let connect: @Sendable () throws(BastionError) -> any OperationInvoker

    package init(configurationPath: String, connect: @escaping @Sendable () throws(BastionError) -> any OperationInvoker) {
        self.configurationPath = configurationPath
        self.connect = connect
    }

    package func rehearse(_ input: RestoreInput) async throws(BastionError) -> OperationRehearsal {
        let plan = try await plan(input)
        return OperationRehearsal(plan.answer(isDone: false), name: plan.cluster, hasWork: !plan.isEmpty)
    }

    package func run(_ input: RestoreInput) async throws(BastionError) -> OperationResult {
        let plan = try await plan(input)
        try await carryOut(plan)
        return plan.answer(isDone: true)
    }

    package func plan(_ input: RestoreInput) async throws(BastionError) -> Plan {
        let site = try RecoverySite(configurationPath: configurationPath, tokenFiles: .skip)
        let source = try await RestoreSource.open(input, configuration: site.configuration)
        let present = try await invoke("pgconfig.get", .object([]))
        guard source.manifest.cluster.name == site.clusterName else {
            throw refusal(
                .preconditionFailed, "cluster_name_mismatch",
                "the backup belongs to cluster \"\(source.manifest.cluster.name)\", this one is \"\(site.clusterName)\"",
                hint: "use a backup of this cluster: `pgbastion backup list`")
        }
        var before: [String: String] = [:]
        for member in present["parameters"]?.members ?? [] { before[member.name] = member.value.string }
        let after = source.state.postgresParameters?.values ?? [:]
        let redacted = source.manifest.secrets.settings
        return Plan(
            archive: source.manifest.id, cluster: site.clusterName,
            changes: after.sorted { $0.key < $1.key }.filter { before[$0.key] != $0.value }.map { ($0.key, before[$0.key], $0.value) },
            removals: before.sorted { $0.key < $1.key }.filter { after[$0.key] == nil && redacted[$0.key] == nil }
                .map { ($0.key, $0.value) },
            version: present["version"]?.integer ?? 0)
    }

    /// Refused by the cluster when somebody changed the settings since the plan.
    package func carryOut(_ plan: Plan) async throws(BastionError) {
        var version = plan.version
        if !plan.changes.isEmpty {
            let settings = plan.changes.map { JSONValue.string("\($0.name)=\($0.after)") }
            let data = try await invoke("pgconfig.set", input("settings", settings, version))
            version = data["version"]?.integer ?? version + 1
        }
        guard !plan.removals.isEmpty else { return }
        _ = try await invoke("pgconfig.unset", input("names", plan.removals.map { .string($0.name) }, version))
    }

    private func input(_ name: String, _ values: [JSONValue], _ version: Int64) -> JSONValue {
        .object([.init(name: name, value: .array(values)), .init(name: "expected_version", value: .number("\(version)"))])
    }

    private func invoke(_ operation: String, _ input: JSONValue) async throws(BastionError) -> JSONValue {
        let call = OperationCall(
            operation: operation, input: input, requestID: .random("restore-"), forward: true, waitLimit: .seconds(60),
            timeout: .seconds(65))
        return try await connect().invoke(call).get()
    }
}

extension RestoreSection.Plan {
    package func answer(isDone: Bool) -> OperationResult {
        let rows = shownChanges.map { row($0.name, $0.before, $0.after) }
        let head =
            isEmpty
            ? "the managed settings are those of \(archive): nothing to do"
            : "settings \(isDone ? "restored" : "to restore") from \(archive)"
        return OperationResult(text: ([head] + lines).joined(separator: "\n"), data: .record([("changes", .array(rows))]))
    }

    private func row(_ name: String, _ before: String?, _ after: String?) -> JSONValue {
        .record([("name", .string(name)), ("before", .optional(before)), ("after", .optional(after))])
    }
}
