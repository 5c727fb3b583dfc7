import ClusterModel
import DataCore
import Glibc
import Host

/// Describes the result of `pg_upgrade` for the replicas, before its server starts.
struct ManifestWriter: Sendable {
    /// In the new data directory, where a replica's role may read them.
    static let manifestName: String = "pgbastion.upgrade-manifest"
    /// The control file changes when the server starts as a standby. Nothing else that is sent does.
    static let controlName: String = "pgbastion.upgrade-control"
    /// Limit: restoring a schema creates no user relation of this size, so a larger one was transferred.
    private static let largestCreatedBytes: UInt64 = 1 << 20

    let upgrade: PostgresUpgrade
    let oldVersion: Int
    let old: String
    let new: String

    func write() throws(BastionError) {
        var directories: [UpgradeManifest.Directory] = []
        try describe(path: "", into: &directories)
        try DurableFiles.copy(new + "/global/pg_control", to: new + "/" + Self.controlName)
        let path: String = new + "/" + Self.manifestName
        try DurableFiles.write(try OwnJSON.encode(UpgradeManifest(upgradeID: upgrade.id, directories: directories), path), to: path)
    }

    private func describe(path: String, into directories: inout [UpgradeManifest.Directory]) throws(BastionError) {
        let components: [Substring] = path.split(separator: "/")
        let isTablespace: Bool = components.count == 2 && components[0] == "pg_tblspc"
        var files: [UpgradeManifest.File] = []
        var children: [String] = []
        for name in try Files.list(new + "/" + path) ?? [] where !UpgradeManifest.isLocal(name: name, directory: path) {
            guard !isTablespace || name.hasPrefix("PG_\(upgrade.to)_") else { continue }
            guard let status = FileStatus(of: "\(new)/\(path)/\(name)") else {
                throw DurableFiles.failure("could not stat", "\(path)/\(name)")
            }
            if status.kind == .directory {
                children.append(path.isEmpty ? name : path + "/" + name)
            } else {
                files.append(UpgradeManifest.File(name: name, size: UInt64(status.size)))
            }
        }
        let oldPath: String? = try oldPath(ofDatabase: components)
        directories.append(
            UpgradeManifest.Directory(path: path, oldPath: oldPath, files: files) { file, relfilenode in
                isTransferred(from: "\(old)/\(oldPath ?? path)/\(file.name)", to: "\(new)/\(path)/\(file.name)", relfilenode: relfilenode)
            })
        guard !UpgradeManifest.hasLocalContents(directory: path) else { return }
        for child in children { try describe(path: child, into: &directories) }
    }

    private func oldPath(ofDatabase components: [Substring]) throws(BastionError) -> String? {
        var parts: [String] = components.map(String.init)
        if parts.count == 4, parts[0] == "pg_tblspc" {
            let versions: [String] = try Files.list("\(old)/pg_tblspc/\(parts[1])") ?? []
            guard let version: String = versions.first(where: { $0.hasPrefix("PG_\(oldVersion)_") }) else { return nil }
            parts[2] = version
        } else if parts.count != 2 || parts[0] != "base" {
            return nil
        }
        let path: String = parts.joined(separator: "/")
        return Files.exists(old + "/" + path) ? path : nil
    }

    /// A clone has an inode of its own. Sequences keep their name and size too, but are created anew, so small files are compared.
    private func isTransferred(from source: String, to target: String, relfilenode: UInt32) -> Bool {
        guard let before = FileStatus(of: source), let after = FileStatus(of: target) else { return false }
        guard upgrade.mode == .clone else { return before.isSameFile(as: after) }
        guard UpgradeManifest.isUserData(relfilenode: relfilenode), before.size == after.size else { return false }
        return UInt64(after.size) > Self.largestCreatedBytes || Files.areEqual(source, target)
    }
}
