import CLinux
import ClusterModel
import FoundationEssentials
import Glibc

/// Small text files, read and written whole, and directories.
enum TextFiles {
    static func write(_ text: String, to path: String, mode: mode_t = 0o600) throws(BastionError) {
        try write(Array(text.utf8), to: path, mode: mode)
    }

    static func write(_ bytes: [UInt8], to path: String, mode: mode_t = 0o600) throws(BastionError) {
        guard pgb_write_durably(path, bytes, bytes.count, mode) == 0 else {
            throw BastionError(.io, "could not write \"\(path)\"", detail: String(cString: strerror(errno)))
        }
    }

    static func read(_ path: String) -> String? {
        guard access(path, R_OK) == 0 else { return nil }
        do { return String(decoding: try Data(contentsOf: URL(filePath: path)), as: UTF8.self) } catch { return nil }
    }

    /// Sorted; none of a directory that cannot be read.
    static func entries(_ directory: String) -> [String] {
        do { return try FileManager.default.contentsOfDirectory(atPath: directory).sorted() } catch { return [] }
    }
}
