import Glibc

/// An entry of the user database.
package struct UserAccount: Sendable {
    package let name: String
    package let home: String
    package let owner: FileOwner

    private init(_ entry: passwd) {
        name = String(cString: entry.pw_name)
        home = String(cString: entry.pw_dir)
        owner = FileOwner(user: entry.pw_uid, group: entry.pw_gid)
    }

    package init?(name: String) { self.init { getpwnam_r(name, $0, $1, $2, $3) } }
    package init?(id: uid_t) { self.init { getpwuid_r(id, $0, $1, $2, $3) } }

    /// Looks only in `/etc/passwd`, because an unreachable directory server would block the caller.
    package init?(localID id: uid_t) {
        guard let file = fopen("/etc/passwd", "re") else { return nil }
        defer { fclose(file) }
        self.init { entry, storage, size, found in
            while fgetpwent_r(file, entry, storage, size, found) == 0 { if entry.pointee.pw_uid == id { return 0 } }
            return ENOENT
        }
    }

    /// The effective user of this process.
    package static var current: UserAccount? { UserAccount(id: geteuid()) }

    private typealias Lookup = (
        UnsafeMutablePointer<passwd>, UnsafeMutablePointer<CChar>, Int, UnsafeMutablePointer<UnsafeMutablePointer<passwd>?>
    ) -> Int32

    private init?(lookup: Lookup) {
        let size = 16_384
        let storage = UnsafeMutablePointer<CChar>.allocate(capacity: size)
        defer { storage.deallocate() }
        var entry = passwd()
        var found: UnsafeMutablePointer<passwd>?
        guard lookup(&entry, storage, size, &found) == 0, found != nil else { return nil }
        self.init(entry)
    }
}
