import BackupArchive
import Backups
import ClusterModel
import ConfigFiles
import Glibc
import Host
import LocalNode
import Operations

/// The files in a backup, adapted to the machine that receives them: configuration, site runbooks, pgBackRest's configuration.
struct ArchivedSite: Sendable {
    private let manifest: BackupManifest
    private let members: [String: [UInt8]]
    private let facts: JSONValue
    private let kit: RecoveryKit?
    /// Empty for a backup made with `--no-config`.
    package let configuration: ConfigurationText

    /// - Parameter members: Contents by path in the archive.
    package init(manifest: BackupManifest, members: [String: [UInt8]], kit: RecoveryKit? = nil) throws(BastionError) {
        self.kit = kit
        self.manifest = manifest
        self.members = members
        facts = try JSONParser.parse(members[ArchiveMember.facts] ?? [])
        configuration = try ConfigurationText(parsing: members[ArchiveMember.configuration] ?? [], file: "the archived configuration")
    }

    /// Only root can create them.
    var pgBackRestFiles: [SiteFile] {
        if let kit { return kit.missingPgBackRestFiles }
        guard geteuid() == 0 else { return [] }
        return PgBackRestFiles().restored(from: archivedPgBackRestFiles)
    }

    private var archivedPgBackRestFiles: [String: String] {
        Dictionary((facts["pgbackrest_files"]?.members ?? []).map { ($0.name, $0.value.string ?? "") }) { first, _ in first }
    }

    /// Only the kit has pgBackRest's secrets, so its file is written even if the backup's is newer.
    var kitWarnings: [String] {
        guard let names = kit?.pgBackRestDifferences(from: archivedPgBackRestFiles), !names.isEmpty, !pgBackRestFiles.isEmpty else {
            return []
        }
        return [
            "pgBackRest is configured from the recovery kit, but the backup differs in \(names.joined(separator: ", ")); "
                + "if the kit is out of date, use a newer one, or write \(PgBackRestConfiguration.path) first"
        ]
    }

    /// No backup contains the key files that its configuration names.
    static func missingKeyFiles(of settings: NodeConfiguration.Backup) -> [String] {
        let named: [(key: String, paths: [String])] = [
            ("encrypt_to", settings.recipients), ("identity_file", [settings.identityFile].compactMap(\.self)),
        ]
        return named.flatMap { key, paths in
            paths.filter { $0.hasPrefix("/") && !Files.isReachable($0) }.map { "backup.\(key) names \($0), which is not on this machine" }
        }
    }

    /// The backup key and the other files of a recovery kit; none without one.
    func kitFiles(for configuration: NodeConfiguration, at path: String) throws(BastionError) -> [SiteFile] {
        try kit?.files(for: configuration, at: path) ?? []
    }

    /// A runbook that lost a secret gets a name under which it cannot run.
    func runbooks(besideConfiguration path: String) -> [SiteFile] {
        members.filter { $0.key.hasPrefix(ArchiveMember.runbookFolder) }.sorted { $0.key < $1.key }.map { member, bytes in
            let name = member.dropFirst(ArchiveMember.runbookFolder.count)
            var file = SiteFile(
                path: "\(Paths.enclosingDirectory(of: path))/runbooks.d/\(name)", text: String(decoding: bytes, as: UTF8.self))
            if file.text.contains(Redactor.mark), !file.exists {
                file.path += ".redacted"
                file.missingSecrets = ["the values marked \(Redactor.mark) in \(file.path); then rename it to \(name)"]
            }
            return file
        }
    }

    /// The archived configuration for `node`, without what applied only to the machine that made the backup.
    package func configuration(node: String, address: String, path: String) -> ConfigurationText {
        var text = configuration
        text.adapt(toNode: node, address: address, path: path, keepsTags: node == manifest.source.node)
        text["cluster.name"] = manifest.cluster.name
        return text
    }

    /// Debian's paths for the cluster's major version, for a backup whose configuration names none.
    var defaultLayout: DebianLayout? {
        guard let number = facts["nodes"]?.elements?.compactMap({ $0["pg_version"]?.integer }).first else { return DebianLayout.newest() }
        let major = Int(number / 10_000)
        return DebianLayout(
            version: major, binDirectory: "\(DebianLayout.programs)/\(major)/bin", dataDirectory: "\(DebianLayout.clusters)/\(major)/main",
            hasData: false)
    }
}
