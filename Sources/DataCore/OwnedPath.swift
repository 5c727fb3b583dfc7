/// A directory tree that provably belongs to pgbastion. Nothing else can be deleted recursively.
package struct OwnedPath: Sendable, Hashable {
    /// The directories of which a data directory can have several.
    package enum Purpose: Sendable, CaseIterable {
        case quarantine, clone, lost

        /// Whether `name` is exactly `prefix` and a generated label, such as `clone-0a1b2c3d`.
        package func matches(name: String, prefix: String) -> Bool {
            name.hasPrefix(prefix) && matches(label: name.dropFirst(prefix.count))
        }

        fileprivate func matches(label: Substring) -> Bool {
            switch self {
            case .quarantine: label.wholeMatch(of: /quarantine-\d{8}T\d{6}Z(?:-\d+)?/) != nil
            case .clone: label.wholeMatch(of: /clone-[0-9a-f]{8}/) != nil
            case .lost: label.wholeMatch(of: /lost-\d{8}T\d{6}Z(?:-\d+)?/) != nil
            }
        }
    }

    package let path: String

    /// Prefix of pgbastion's entries inside a data directory, a WAL directory or a tablespace. Base backups skip them.
    ///
    /// - Source: PostgreSQL source, `basebackup.c`, `sendDir`, and `PG_TEMP_FILE_PREFIX`.
    package static let innerPrefix: String = "pgsql_tmp.pgbastion-"
    package static let stagingName: String = "pgbastion-init"
    /// The data directories beside the one in use during a major upgrade.
    package enum UpgradeName: String, Sendable, CaseIterable {
        case old = "pgbastion-upgrade-old"
        case new = "pgbastion-upgrade-new"
        case check = "pgbastion-upgrade-check"
        /// Inside the old one.
        case slots = "pgbastion-upgrade-slots"
    }

    package static let madeName: String = innerPrefix + "made"

    /// nil unless the last component has exactly the form of a name that pgbastion generates. A common prefix proves nothing.
    package init?(generated path: String) {
        guard let name = OwnedPath.lastComponent(of: path) else { return nil }
        let isSetAsideWAL: Bool = path.hasSuffix("/unarchived-wal/" + name) && ArchiveBacklog.isWALFile(name: String(name))
        guard isSetAsideWAL || OwnedPath.isGenerated(name: name) else { return nil }
        self.path = path
    }

    /// A sandbox, one of its nodes, or a node's Raft or data directory.
    package init?(path: String, inSandbox directory: String) {
        guard OwnedPath.lastComponent(of: directory) != nil, path.hasPrefix(directory),
            path.dropFirst(directory.count).wholeMatch(of: /(?:\/node\d+(?:\/raft|\/data)?)?/) != nil
        else { return nil }
        self.path = path
    }

    /// The directory of a replication slot, or its temporary twin. nil for a name that PostgreSQL would reject.
    package init?(slot name: String, dataDirectory: String) {
        guard name.wholeMatch(of: /[a-z0-9_]{1,63}(?:\.tmp)?/) != nil else { return nil }
        path = dataDirectory + "/pg_replslot/" + name
    }

    /// The WAL directory of a copy that is still being built.
    package init(walOfCopy directory: String) { path = directory + "/pg_wal" }

    /// A mount point at or below the path: what is mounted there is someone else's.
    package func mountPoint(among mountPoints: [String]) -> String? { mountPoints.first { $0 == path || $0.hasPrefix(path + "/") } }

    private static func lastComponent(of path: String) -> Substring? {
        let components: [Substring] = path.split(separator: "/", omittingEmptySubsequences: false)
        // A trailing slash would follow a symbolic link.
        guard components.count > 1, let last = components.last, !last.isEmpty else { return nil }
        return last
    }

    private static func isGenerated(name: Substring) -> Bool {
        func isLabel(_ label: Substring) -> Bool {
            label == stagingName || UpgradeName(rawValue: String(label)) != nil || Purpose.allCases.contains { $0.matches(label: label) }
        }
        if name.hasPrefix(innerPrefix) {
            return name == innerPrefix + "init" || name == madeName || isLabel(name.dropFirst(innerPrefix.count))
        }
        if name == "saved-configuration" || Purpose.lost.matches(label: name) { return true }
        // Temporary directories, named by mkdtemp.
        if name.wholeMatch(of: /pgbastion-(?:recovery|drill|backup|alerts|init)-[A-Za-z0-9]{6}/) != nil { return true }
        // Beside the Raft directory, or inside it if it is a mount point. What a restore or a recovery replaced is never deleted.
        if name.wholeMatch(of: /.*\.(?:reset|undone|old-copy|restore)-\d{8}T\d{6}Z/) != nil { return true }
        // Version 1.0.0 made a directory beside the WAL and each tablespace for every clone.
        if name.wholeMatch(of: /.+\.clone-.+-[0-9a-f]{8}/) != nil { return true }
        guard let dot = name.lastIndex(of: "."), dot > name.startIndex else { return false }
        return isLabel(name[name.index(after: dot)...])
    }
}
