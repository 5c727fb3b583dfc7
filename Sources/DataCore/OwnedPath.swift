/// A directory tree that provably belongs to pgbastion. Nothing else in or beside a data directory can be deleted recursively.
package struct OwnedPath: Sendable, Hashable {
    package let path: String

    /// Prefix of pgbastion's entries inside a data directory, a WAL directory or a tablespace. Base backups skip them.
    ///
    /// - Source: PostgreSQL source, `basebackup.c`, `sendDir`, and `PG_TEMP_FILE_PREFIX`.
    package static let innerPrefix: String = "pgsql_tmp.pgbastion-"

    /// nil unless the last component has exactly the form of a name that pgbastion generates. A common prefix proves nothing.
    package init?(generated path: String) {
        guard let name = OwnedPath.lastComponent(of: path), OwnedPath.isGenerated(name: name) else { return nil }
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
        let purpose: Regex<Substring> = /quarantine-\d{8}T\d{6}Z(?:-\d+)?|clone-[0-9a-f]{8}|pgbastion-init/
        if name.hasPrefix(innerPrefix) {
            let rest: Substring = name.dropFirst(innerPrefix.count)
            return rest == "init" || rest == "made" || rest.wholeMatch(of: purpose) != nil
        }
        if name == "saved-configuration" || name.wholeMatch(of: /pgbastion-recovery-[A-Za-z0-9]{6}/) != nil { return true }
        // Version 1.0.0 made a directory beside the WAL and each tablespace for every clone.
        if name.wholeMatch(of: /.+\.clone-.+-[0-9a-f]{8}/) != nil { return true }
        guard let dot = name.lastIndex(of: "."), dot > name.startIndex else { return false }
        return name[name.index(after: dot)...].wholeMatch(of: purpose) != nil
    }
}
