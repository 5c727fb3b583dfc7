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
    /// Empty for a backup made with `--no-config`.
    package let configuration: ConfigurationText

    /// - Parameter members: Contents by path in the archive.
    package init(manifest: BackupManifest, members: [String: [UInt8]]) throws(BastionError) {
        self.manifest = manifest
        self.members = members
        facts = try JSONParser.parse(members[ArchiveMember.facts] ?? [])
        configuration = try ConfigurationText(parsing: members[ArchiveMember.configuration] ?? [], file: "the archived configuration")
    }

    /// Only root can create them.
    var pgBackRestFiles: [SiteFile] {
        guard geteuid() == 0 else { return [] }
        let files = (facts["pgbackrest_files"]?.members ?? []).map { ($0.name, $0.value.string ?? "") }
        return PgBackRestFiles().restored(from: Dictionary(files) { first, _ in first })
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
