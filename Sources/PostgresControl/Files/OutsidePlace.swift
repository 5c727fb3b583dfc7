import ClusterModel
import Glibc
import Host

/// A directory on another disk that a data directory uses: its WAL or a tablespace. It stays where it is, with its owner and
/// mode; only its contents change.
struct OutsidePlace: Sendable, Hashable {
    /// Below the data directory: `pg_wal` or `pg_tblspc/16401`.
    var name: String
    var path: String
    /// The disk is mounted in the data directory itself; otherwise a link leads to it.
    var isMounted = false

    /// What is used by a data directory, or was by one that was moved aside.
    static func all(of dataDirectory: String) throws(BastionError) -> [OutsidePlace] {
        var places: [OutsidePlace] = []
        let wal = dataDirectory + "/pg_wal"
        if MountPoints.isPoint(wal) {
            places.append(OutsidePlace(name: "pg_wal", path: wal, isMounted: true))
        } else if let target = Paths.linkTarget(wal) {
            places.append(OutsidePlace(name: "pg_wal", path: original(target)))
        }
        for name in try Files.list(dataDirectory + "/pg_tblspc") ?? [] {
            guard let target = Paths.linkTarget("\(dataDirectory)/pg_tblspc/\(name)") else { continue }
            places.append(OutsidePlace(name: "pg_tblspc/\(name)", path: original(target)))
        }
        return places
    }

    /// The links of a directory that was moved aside lead to what was moved aside with it.
    private static func original(_ target: String) -> String {
        Paths.name(of: target).hasPrefix(DataPlace.inner) ? Paths.parent(of: target) : target
    }

    func aside(_ name: String) -> String { path + "/" + DataPlace.inner + name }

    /// The contents go aside under the name of the old data directory, whose link follows them.
    func vacate(_ name: String, of old: String) throws(BastionError) {
        let target = aside(name)
        try DurableFiles.makeDirectory(target)
        try DurableFiles.link(old + "/" + self.name, to: target)
        let major = DataDirectory.version(old)?.major ?? 0
        try DurableFiles.moveContents(of: path, to: target) { isContent($0, prefix: "PG_\(major)_") }
    }

    /// A complete copy, made by `aside`, takes its place; the new data directory `owner` leads to it.
    func settle(_ copy: String, of owner: String) throws(BastionError) {
        let major = DataDirectory.version(owner)?.major ?? 0
        // Files that are still here are from an interrupted copy, or belong to a data directory that the operator moved away.
        if try (Files.list(path) ?? []).contains(where: { isContent($0, prefix: "PG_\(major)_") }) {
            let displaced: String = Paths.unused(aside("displaced"))
            try DurableFiles.makeDirectory(displaced)
            try DurableFiles.moveContents(of: path, to: displaced) { isContent($0, prefix: "PG_\(major)_") }
        }
        try DurableFiles.moveContents(of: copy, to: path)
        guard FileEntry(copy).deleteEmptyDirectory() else { throw DurableFiles.failure("could not remove", copy) }
        let link = owner + "/" + name
        if isMounted { try DurableFiles.remove(link) } else { try DurableFiles.link(link, to: path) }
    }

    /// The paths of what `dataDirectory` has here.
    func contents(of dataDirectory: String) throws(BastionError) -> [String] {
        let major: Int = DataDirectory.version(dataDirectory)?.major ?? 0
        return (try Files.list(path) ?? []).filter { isContent($0, prefix: "PG_\(major)_") }.map { path + "/" + $0 }
    }

    /// Servers of several versions may share the place of a tablespace.
    private func isContent(_ name: String, prefix: String) -> Bool {
        !DataPlace.isNothing(name) && (self.name == "pg_wal" || name.hasPrefix(prefix))
    }
}
