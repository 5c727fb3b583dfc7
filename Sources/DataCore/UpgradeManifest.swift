/// AG27: how a replica gets the primary's upgraded data directory without a full copy. It fetches what `pg_upgrade` wrote, and
/// hard-links its own files of every relation that `pg_upgrade` only transferred.
///
/// - Source: PostgreSQL manual, pg_upgrade, "Upgrade streaming replication and log-shipping standby servers". From version 15 on,
///   `pg_upgrade` preserves relfilenodes and the OIDs of databases and tablespaces, so a transferred file keeps its name.
package struct UpgradeManifest: Sendable, Codable, Hashable {
    package struct File: Sendable, Codable, Hashable {
        package var name: String
        package var size: UInt64

        package init(name: String, size: UInt64) {
            self.name = name
            self.size = size
        }
    }

    package struct Directory: Sendable, Codable, Hashable {
        /// Relative to the new data directory; empty for that itself.
        package var path: String
        /// Where the old data directory has the same relations; nil if it has none.
        package var oldPath: String?
        package var fetched: [File] = []
        /// Relfilenodes.
        package var linked: [UInt32] = []

        /// - Parameter isTransferred: Whether `pg_upgrade` took this first segment of a main fork from the old cluster.
        package init(path: String, oldPath: String?, files: [File], isTransferred: (File, UInt32) -> Bool) {
            self.path = path
            self.oldPath = oldPath
            guard !UpgradeManifest.hasLocalContents(directory: path) else { return }
            let kept: [File] = files.filter { !UpgradeManifest.isLocal(name: $0.name, directory: path) }
            guard oldPath != nil else {
                fetched = kept
                return
            }
            // A replica has only the init fork of an unlogged relation, and `pg_upgrade` creates that anew.
            let unlogged: Set<UInt32> = Set(kept.filter { $0.name.hasSuffix("_init") }.compactMap { relfilenode(of: $0.name) })
            linked = kept.compactMap { file in
                UInt32(file.name).flatMap { !unlogged.contains($0) && isTransferred(file, $0) ? $0 : nil }
            }
            let skipped: Set<UInt32> = unlogged.union(linked)
            fetched = kept.filter { $0.name.hasSuffix("_init") || relfilenode(of: $0.name).map(skipped.contains) != true }
        }

        /// The replica's own files of the linked relations, with all forks and segments. Their sizes may differ from the primary's.
        ///
        /// - Returns: Also the relations whose main fork is missing.
        package func filesToLink(among names: [String]) -> (names: [String], missing: [UInt32]) {
            let wanted: Set<UInt32> = Set(linked)
            let found: [String] = names.filter { relfilenode(of: $0).map(wanted.contains) == true }
            return (found, wanted.subtracting(found.compactMap { UInt32($0) }).sorted())
        }
    }

    /// Part of a fetched file.
    package struct Piece: Sendable, Hashable {
        package let path: String
        package let offset: UInt64
        package let count: Int
    }

    /// Limit: files in one request.
    private static let maximumPieces: Int = 500

    package var upgradeID: String
    /// Parents come before their children.
    package var directories: [Directory]

    package init(upgradeID: String, directories: [Directory]) {
        self.upgradeID = upgradeID
        self.directories = directories
    }

    /// Every fetched file in order, divided into requests. An empty file has one empty piece.
    package func batches(maximumBytes: UInt64) -> [[Piece]] {
        var batches: [[Piece]] = []
        var bytes: UInt64 = 0
        for directory in directories {
            for file in directory.fetched {
                let path: String = directory.path.isEmpty ? file.name : directory.path + "/" + file.name
                for offset in stride(from: 0, to: max(file.size, 1), by: Int(maximumBytes)) {
                    let count: UInt64 = min(maximumBytes, file.size - offset)
                    if bytes + count > maximumBytes || batches.last?.count ?? Self.maximumPieces == Self.maximumPieces {
                        batches.append([])
                        bytes = 0
                    }
                    batches[batches.count - 1].append(Piece(path: path, offset: offset, count: Int(count)))
                    bytes += count
                }
            }
        }
        return batches
    }

    /// Whether a relfilenode can belong to a relation that `pg_upgrade` transfers: a user's, or `pg_largeobject` and its index.
    package static func isUserData(relfilenode: UInt32) -> Bool { relfilenode >= 16384 || relfilenode == 2613 || relfilenode == 2683 }

    /// A directory that a replica needs, but empty.
    package static func hasLocalContents(directory: String) -> Bool {
        [
            "pg_dynshmem", "pg_notify", "pg_replslot", "pg_serial", "pg_snapshots", "pg_stat", "pg_stat_tmp", "pg_subtrans",
            "pg_wal/archive_status", "pg_wal/summaries",
        ].contains(directory)
    }

    /// An entry that is not sent. At the top, that is everything but PostgreSQL's own directories and `PG_VERSION`.
    package static func isLocal(name: String, directory: String) -> Bool {
        if name.hasPrefix("pgsql_tmp") || name == "pg_internal.init" { return true }
        guard directory.isEmpty else { return false }
        let isOwn: Bool = ["PG_VERSION", "base", "global"].contains(name) || (name.hasPrefix("pg_") && !name.contains("."))
        return !isOwn
    }
}

/// `16384` of `16384`, `16384.1` and `16384_vm`.
private func relfilenode(of name: String) -> UInt32? { UInt32(name.prefix { $0 != "." && $0 != "_" }) }
