import ClusterModel
import Host

/// Asks pgBackRest or Barman about the backup that a restore needs, and its tablespaces. Both tools restore an unmapped tablespace to
/// its original location, and reject a mapping for one that the backup lacks.
enum BackupCatalog {
    struct Tablespace: Sendable {
        var oid: UInt32
        var name: String
        /// The location on the server that was backed up.
        var destination: String
    }

    struct Backup: Sendable {
        /// nil: the tool chooses.
        var label: String?
        var tablespaces: [Tablespace]
        /// Set if the archive's timelines were considered; as `RestorePlan.timeline`.
        var timeline: String?
    }

    /// The backup that `plan` selects; nil for any other tool, and for a command that maps no tablespaces.
    static func backup(for plan: RestorePlan, of system: UInt64?, tool: CopyTool) async throws(BastionError) -> Backup? {
        let command = plan.method.command
        guard plan.method.mapsTablespaces else { return nil }
        if command.first.map(Paths.name(of:)) == "pgbackrest" { return try await pgBackRest(plan, of: system, tool: tool) }
        guard let verb = command.firstIndex(of: "recover"), command[..<verb].contains(where: { Paths.name(of: $0) == "barman" }),
            let backup = command.firstIndex(where: { $0.hasPrefix("{backup") }), backup > verb
        else { return nil }
        let lines = try await tool.output(of: command[..<verb].dropFirst() + ["show-backup", command[backup - 1], plan.backup ?? "latest"])
        let tablespaces = lines.compactMap { $0.wholeMatch(of: /(.+?)\s*: (\/.*) \(oid: (\d+)\)/) }
            .compactMap { match in UInt32(match.3).map { Tablespace(oid: $0, name: String(match.1), destination: String(match.2)) } }
        return Backup(label: nil, tablespaces: tablespaces)
    }

    private static func pgBackRest(_ plan: RestorePlan, of system: UInt64?, tool: CopyTool) async throws(BastionError) -> Backup? {
        let command = plan.method.command
        let options = command.filter { word in ["--stanza=", "--config", "--no-config", "--repo"].contains { word.hasPrefix($0) } }
        guard command.contains("--set={backup}"), options.allSatisfy({ $0.contains("=") || $0.hasPrefix("--no-") }),
            options.contains(where: { $0.hasPrefix("--stanza=") })
        else { return nil }
        var (label, timeline): (String?, String) = (plan.backup, plan.timeline)
        if label == nil || (timeline == "latest" && plan.target.time != nil) {
            var reader = StanzaReader(options: options) { (arguments) async throws(BastionError) in try await tool.output(of: arguments) }
            let stanza: BackupStanza = try BackupStanza(info: try await reader.info(), systemIdentifier: system, major: tool.version.major)
            let choice = try BackupChoice(plan: plan, stanza: stanza, tree: try await reader.timelines(of: stanza))
            (label, timeline) = (choice.label, choice.timeline)
        }
        guard let label else { return Backup(label: nil, tablespaces: [], timeline: timeline) }
        // Older versions list tablespaces only as text.
        let tablespaces = try await tool.output(of: options + ["--set=" + label, "--output=text", "info"])
            .compactMap { $0.wholeMatch(of: /(.+) \((\d+)\) => (\/.*)/) }
            .compactMap { match in UInt32(match.2).map { Tablespace(oid: $0, name: String(match.1), destination: String(match.3)) } }
        return Backup(label: label, tablespaces: tablespaces, timeline: timeline)
    }
}
