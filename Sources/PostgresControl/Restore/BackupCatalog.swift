import ClusterModel
import FoundationEssentials
import Host

/// Asks pgBackRest or Barman which tablespaces a backup has. Both tools restore an unmapped tablespace to its original location, and
/// reject a mapping for one that the backup lacks.
enum BackupCatalog {
    struct Tablespace: Sendable {
        var oid: UInt32
        var name: String
        /// The location on the server that was backed up.
        var destination: String
    }

    struct Backup: Sendable {
        /// Set if the restore must name this backup for the mappings to fit.
        var label: String?
        var tablespaces: [Tablespace]
    }

    /// The backup that `plan` selects; nil for any other tool, and for a command that maps no tablespaces.
    static func backup(for plan: RestorePlan, tool: CopyTool) async throws(BastionError) -> Backup? {
        let command = plan.method.command
        guard plan.method.mapsTablespaces else { return nil }
        if command.first.map(Paths.name(of:)) == "pgbackrest" { return try await pgBackRest(plan, tool: tool) }
        guard let verb = command.firstIndex(of: "recover"), command[..<verb].contains(where: { Paths.name(of: $0) == "barman" }),
            let backup = command.firstIndex(where: { $0.hasPrefix("{backup") }), backup > verb
        else { return nil }
        let lines = try await tool.output(of: command[..<verb].dropFirst() + ["show-backup", command[backup - 1], plan.backup ?? "latest"])
        let tablespaces = lines.compactMap { $0.wholeMatch(of: /(.+?)\s*: (\/.*) \(oid: (\d+)\)/) }
            .compactMap { match in UInt32(match.3).map { Tablespace(oid: $0, name: String(match.1), destination: String(match.2)) } }
        return Backup(label: nil, tablespaces: tablespaces)
    }

    private static func pgBackRest(_ plan: RestorePlan, tool: CopyTool) async throws(BastionError) -> Backup? {
        let command = plan.method.command
        let options = command.filter { word in ["--stanza=", "--config", "--no-config", "--repo"].contains { word.hasPrefix($0) } }
        guard command.contains("--set={backup}"), options.allSatisfy({ $0.contains("=") || $0.hasPrefix("--no-") }),
            options.contains(where: { $0.hasPrefix("--stanza=") })
        else { return nil }
        func list(_ more: [String]) async throws(BastionError) -> [Info.Entry] {
            let lines = try await tool.output(of: options + more + ["--output=json", "--log-level-console=off", "info"])
            do {
                return try JSONDecoder().decode([Info].self, from: Data(lines.joined().utf8)).flatMap(\.backup)
            } catch {
                throw BastionError(.invalidData, "could not read the output of `pgbackrest info`", detail: "\(error)")
            }
        }
        var label = plan.backup
        if label == nil { label = try await list([]).last { $0.precedes(plan.target) }?.label }
        // The restore itself says best why there is no backup.
        guard let label else { return Backup(label: nil, tablespaces: []) }
        // Older versions list tablespaces only as text.
        let tablespaces = try await tool.output(of: options + ["--set=" + label, "--output=text", "info"])
            .compactMap { $0.wholeMatch(of: /(.+) \((\d+)\) => (\/.*)/) }
            .compactMap { match in UInt32(match.2).map { Tablespace(oid: $0, name: String(match.1), destination: String(match.3)) } }
        return Backup(label: tablespaces.isEmpty ? nil : label, tablespaces: tablespaces)
    }

    /// One stanza of `pgbackrest info --output=json`.
    private struct Info: Decodable {
        struct Span<Value: Decodable>: Decodable { var stop: Value? }
        struct Entry: Decodable {
            var label: String
            var timestamp: Span<Int64>
            var lsn: Span<String>?

            func precedes(_ target: RecoveryTarget) -> Bool {
                switch target {
                case .time(let text): timestamp.stop ?? 0 < (WallTime(parsing: text)?.milliseconds ?? .max) / 1000
                case .lsn(let target): lsn?.stop.flatMap { LSN($0) } ?? .zero <= target
                default: true
                }
            }
        }
        var backup: [Entry]
    }
}
