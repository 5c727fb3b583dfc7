/// `postmaster.pid`, or the lock file beside a Unix socket. It proves nothing alone: after a power loss its number may belong to any
/// process (D61).
///
/// - Source: PostgreSQL source, `pidfile.h`.
package struct PostmasterPIDFile: Sendable {
    package let pid: Int32
    /// Of a single-user server, such as the one that `pg_rewind` runs.
    package let isStandalone: Bool
    private let bytes: [UInt8]

    package init?(dataDirectory: String) { self.init(path: dataDirectory + "/postmaster.pid") }

    package init?(path: String) {
        guard let bytes = OpenFile(path)?.read(limit: 8192) else { return nil }
        guard let number = Self.line(0, of: bytes).flatMap({ Int32($0) }), number != 0, number != .min else { return nil }
        (pid, isStandalone, self.bytes) = (abs(number), number < 0, bytes)
    }

    package var dataDirectory: String { Self.line(1, of: bytes) ?? "" }
    /// Seconds since 1970.
    package var startTime: Int64? { Self.line(2, of: bytes).flatMap { Int64($0) } }
    package var port: Int? { Self.line(3, of: bytes).flatMap { Int($0) } }
    /// The first one; nil without one in the file system.
    package var socketDirectory: String? { Self.line(4, of: bytes).flatMap { $0.hasPrefix("/") ? $0 : nil } }
    package var listensOnTCP: Bool { Self.line(5, of: bytes)?.isEmpty == false }
    /// `starting`, `stopping`, `ready` or `standby`.
    package var status: String? { Self.line(7, of: bytes) }

    /// The process, if it runs and has the name of a server. For diagnosis: it may serve another data directory.
    package var runningServer: Int32? {
        let process = HostProcess(pid: pid)
        guard !isStandalone, pid > 1, process.exists, process.state != "Z", let name = process.name else { return nil }
        return name.hasPrefix("postgres") || name.hasPrefix("postmaster") ? pid : nil
    }

    /// The same file with another process ID.
    package func contents(pid: Int32) -> [UInt8] {
        Array("\(pid)".utf8) + (bytes.firstIndex(of: UInt8(ascii: "\n")).map { bytes[$0...] } ?? [UInt8(ascii: "\n")])
    }

    private static func line(_ index: Int, of bytes: [UInt8]) -> String? {
        let lines = bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        return lines.dropFirst(index).first.map { String(decoding: $0, as: UTF8.self).trimmedLine }
    }
}

extension String {
    package var trimmedLine: String {
        var text = self[...]
        while let last = text.last, last.isWhitespace { text.removeLast() }
        return String(text.drop { $0.isWhitespace })
    }
}
