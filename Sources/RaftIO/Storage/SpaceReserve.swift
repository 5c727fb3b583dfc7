import ClusterModel
import Glibc
import Host

/// The file `reserve`: disk space kept so that a full disk first raises an alarm and only later stops the node (ST7).
struct SpaceReserve {
    static let bytes = 16 * 1024 * 1024

    let path: String
    private(set) var isHeld: Bool

    /// Makes the reserve when it is missing; a disk too full for it leaves the store without one.
    init(directory: String) {
        path = "\(directory)/reserve"
        isHeld = SpaceReserve.allocate(path)
    }

    /// Gives the space back to the file system; false when that was done before.
    mutating func giveUp() -> Bool {
        guard isHeld else { return false }
        isHeld = false
        return FileEntry(path).delete()
    }

    private static func allocate(_ path: String) -> Bool {
        guard let file = OpenFile(path, flags: O_WRONLY | O_CREAT) else { return false }
        if let status = file.status, status.size >= bytes, status.allocatedBytes >= bytes { return true }
        if file.allocate(bytes: bytes) { return true }
        FileEntry(path).delete()
        return false
    }
}
