import Glibc
import Host

/// Why a file could not be read, in the system's words.
package struct FileProblem: Error, Sendable, Hashable {
    package let reason: String
    package init(reason: String) { self.reason = reason }
}

extension Files {
    /// - Throws: when `path` is missing, unreadable, a directory, or holds more than `limit` bytes.
    package static func wholeFile(at path: String, limit: Int) throws(FileProblem) -> [UInt8] {
        let bytes: [UInt8]
        do { bytes = try Self.bytes(of: path, limit: limit + 1, flags: O_NONBLOCK) } catch { throw FileProblem(reason: error.text) }
        guard bytes.count <= limit else { throw FileProblem(reason: "it has more than \(limit) bytes") }
        return bytes
    }
}
