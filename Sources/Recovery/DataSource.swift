import ClusterModel
import ConfigFiles
import LocalNode
import Operations

/// Decides which backup tool restores the PostgreSQL data, and up to which point.
struct DataSource {
    let postgresql: NodeConfiguration.PostgreSQL
    let clusterName: String
    /// The cluster's managed PostgreSQL settings at the time of the backup.
    let settings: [String: String]

    /// - Returns: nil if no method is given, configured or evident from `archive_command`.
    package func plan(_ options: some DataRestoreOptions) throws(BastionError) -> RestorePlan? {
        let named = try options.method.map { text throws(BastionError) in try method(named: text) }
        guard let method = named ?? configuredMethods.first else { return nil }
        // The configuration reader validates the options, so they accept what postgresql.bootstrap accepts.
        var plan = try Self.read([
            "method": "pgbackrest", "backup": options.dataBackup, "recovery_target": options.target,
            "recovery_target_timeline": options.targetTimeline, "recovery_target_inclusive": "\(options.targetExclusive != true)",
        ])
        plan.method = method
        return plan
    }

    static func noMethod(_ consequence: String) -> BastionError {
        refusal(
            .preconditionFailed, "no_method", "no method is known to restore the PostgreSQL data",
            hint: "name one, such as `--method pgbackrest`; \(consequence)")
    }

    /// In order of preference. A method that copies from a running server is of no use here.
    private var configuredMethods: [CopyMethod] {
        let clone = CopyMethod.order(postgresql.clone.methods).filter { method in
            !method.isBaseBackup && !method.command.contains { $0.contains("{host}") || $0.contains("{port}") }
        }
        let (bootstrap, archiving) = (postgresql.bootstrap.method, archivingMethod)
        // A cluster that was bootstrapped from another cluster's stanza has its own commits only in the stanza it archives to.
        let isForeign = stanza(of: bootstrap) != nil && stanza(of: bootstrap) != stanza(of: archiving)
        return clone + (isForeign ? [archiving, bootstrap] : [bootstrap, archiving]).compactMap(\.self)
    }

    private func stanza(of method: CopyMethod?) -> String? {
        method?.command.first { $0.hasPrefix("--stanza=") }?.replacing("{cluster}", with: clusterName)
    }

    /// The counterpart of a plain `pgbackrest ... archive-push %p`, with the same stanza, configuration file and repository.
    var archivingMethod: CopyMethod? {
        let words = (settings["archive_command"] ?? "").replacing("--stanza ", with: "--stanza=").split(separator: " ").map(String.init)
        let location = words.filter { $0.hasPrefix("--config") || $0.hasPrefix("--repo") }
        guard let program = words.first, program.split(separator: "/").last == "pgbackrest", words.contains("archive-push"),
            let stanza = words.first(where: { $0.hasPrefix("--stanza=") }),
            (location + [stanza]).allSatisfy({ $0.contains("=") && !$0.contains(where: "'\"$`\\;&|".contains) }),
            var method = CopyMethod.preset("pgbackrest", source: String(stanza.dropFirst("--stanza=".count)))
        else { return nil }
        method.command.replaceSubrange(...0, with: [program] + location)
        method.restoreCommand?.replace("pgbackrest", with: ([program] + location).joined(separator: " "), maxReplacements: 1)
        return method
    }

    /// `NAME`, `NAME:SOURCE`, or a method in YAML.
    private func method(named text: String) throws(BastionError) -> CopyMethod {
        if let configured = configuredMethods.first(where: { $0.name == text }) { return configured }
        let parts = text.split(separator: ":", maxSplits: 1)
        return try Self.read(["method": parts.count == 2 && !text.hasPrefix("{") ? "{name: \(parts[0]), source: \(parts[1])}" : text])
            .method
    }

    private static func read(_ bootstrap: [String: String?]) throws(BastionError) -> RestorePlan {
        var text = ConfigurationText([
            "node.name": "node", "node.address": "127.0.0.1", "postgresql.bin_dir": "/bin", "postgresql.data_dir": "/data",
        ])
        for (key, value) in bootstrap { text["postgresql.bootstrap.\(key)"] = value }
        let plan: RestorePlan?
        do throws(ConfigurationErrors) {
            plan = try ConfigurationFile.parse(text: text.text).configuration.postgresql?.restorePlan
        } catch {
            let options = [
                ("recovery_target_timeline", "--target-timeline"), ("recovery_target", "--target"), ("backup", "--data-backup"),
                ("method", "--method"),
            ]
            let problem = error.diagnostics.first
            let message = options.reduce(problem?.message ?? "") { $0.replacing("postgresql.bootstrap.\($1.0)", with: $1.1) }
            throw BastionError(.usage, message, hint: problem?.hint)
        }
        guard let plan else { throw BastionError(.usage, "--method must not be empty") }
        return plan
    }
}
