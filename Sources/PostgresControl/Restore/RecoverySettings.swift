import ClusterModel
import Host

/// What one archive recovery is asked to do. No other recovery setting of the machine or the backup has any effect on it.
struct RecoverySettings: Sendable {
    /// nil: only the WAL in `pg_wal` is replayed.
    var restoreCommand: String?
    /// One of `targetNames` with its value; nil: the end of the archive.
    var target: (name: String, value: String)?
    var timeline: String = "latest"
    var inclusive: String = "on"
    /// `timeline` was chosen with the knowledge of when each one was live.
    var isTimelineChosen: Bool = false

    static let targetNames: [String] = ["", "_lsn", "_name", "_time", "_xid"].map { "recovery_target" + $0 }
    /// Settings that restore tools write into `postgresql.auto.conf`.
    static let names: Set<String> = Set(targetNames).union([
        "restore_command", "recovery_end_command", "archive_cleanup_command", "recovery_target_timeline", "recovery_target_action",
        "recovery_target_inclusive", "primary_conninfo", "primary_slot_name", "promote_trigger_file",
    ])
    /// The contents of a `recovery.signal` that pgbastion created to remember an unfinished recovery without a target.
    static let ownSignal: String = "# created by pgbastion\n"

    /// Archived WAL is deliberately left out, so the data must continue on a new timeline.
    var startsTimeline: Bool { target != nil || timeline != "latest" }

    var targetText: String {
        guard let target else { return "latest" }
        return target.name == "recovery_target" ? target.value : "\(target.name.trimmingPrefix("recovery_target_"))=\(target.value)"
    }

    /// For a `postgresql.conf` of our own. PostgreSQL does not start with less than two segments, which its defaults may be.
    static func walSizes(segmentBytes: UInt64) -> String {
        let megabytes: UInt64 = segmentBytes >> 20
        return 2 * megabytes <= 80 ? "" : "min_wal_size = \(2 * megabytes)MB\nmax_wal_size = \(max(1024, 8 * megabytes))MB\n"
    }

    /// PostgreSQL rejects an empty target that follows a real one, so the real one comes last.
    var commandLine: [(name: String, value: String)] {
        let unused = RecoverySettings.targetNames.filter { $0 != target?.name }.map { (name: $0, value: "") }
        let options = [(name: "recovery_target_timeline", value: timeline), (name: "recovery_target_inclusive", value: inclusive)]
        return unused + options + (target.map { [$0] } ?? [])
    }
}

extension RecoverySettings {
    init(plan: RestorePlan, restoreCommand: String?) {
        self.init(
            restoreCommand: restoreCommand, target: plan.target.setting, timeline: plan.timeline, inclusive: plan.isInclusive ? "on" : "off"
        )
    }

    /// Reads what an operator's own restore requested. Of several targets the last one counts.
    ///
    /// - Parameter fallbackCommand: The `restore_command` of the cluster or of a configured method.
    init(restoredDirectory directory: String, configFile: String, fallbackCommand: String?) throws(BastionError) {
        let autoFile = directory + "/postgresql.auto.conf"
        var entries = [configFile, autoFile].flatMap { OperatorSettings.entries(of: RecoverySettings.names, in: $0) }
        let command = entries.last { $0.name == "restore_command" && !$0.value.isEmpty }
        let signal = try Files.read(directory + "/recovery.signal")
        let isStandby = Files.exists(directory + "/standby.signal")
        guard signal.map({ $0 != RecoverySettings.ownSignal }) ?? isStandby else {
            // Without a signal file PostgreSQL ignores recovery settings: they are left over from an earlier restore.
            self.init(restoreCommand: fallbackCommand ?? command?.value)
            return
        }
        if command?.file == autoFile {
            // The restore was configured there. Other files count only if they were edited after the backup.
            let stamps = ["backup_label", "backup_label.old", "backup_manifest"].compactMap { FileStamp(directory + "/" + $0)?.seconds }
            entries.removeAll { $0.file != autoFile && FileStamp($0.file)?.seconds ?? 0 <= stamps.max() ?? 0 }
        }
        let values = Dictionary(entries.map { ($0.name, $0.value) }) { _, later in later }
        let target = entries.last { RecoverySettings.targetNames.contains($0.name) && values[$0.name] != "" }
        self.init(
            restoreCommand: command?.value ?? fallbackCommand, target: target.map { ($0.name, $0.value) },
            timeline: values["recovery_target_timeline"] ?? "latest", inclusive: values["recovery_target_inclusive"] ?? "on")
        guard restoreCommand != nil || isStandby else {
            throw BastionError(
                .invalidConfiguration, "cannot recover \"\(directory)\": it has recovery.signal, but no restore_command",
                hint: "set restore_command in \"\(autoFile)\", or remove recovery.signal to use only the WAL in pg_wal")
        }
    }
}
