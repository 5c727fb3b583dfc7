import FoundationEssentials
import Glibc

/// Paths are split at the byte `/`: as a `Character`, a slash followed by a combining mark is no slash.
package enum Paths {
    private static let slash: UInt8 = UInt8(ascii: "/")

    /// Everything before the last slash, so `/a/b` of `/a/b/`.
    package static func parent(of path: String) -> String {
        guard let end = path.utf8.lastIndex(of: slash), end > path.startIndex else { return "/" }
        return String(decoding: path.utf8[..<end], as: UTF8.self)
    }

    package static func name(of path: String) -> String { components(of: path).last ?? "" }

    /// For a path that a user typed. Links are not resolved.
    ///
    /// - Parameter home: What `~` stands for where the shell left it: `--token-file=~/token`.
    package static func absolute(_ path: String, home: String? = nil) -> String {
        if let home, path.hasPrefix("~/") { return absolute(home + path.dropFirst()) }
        let whole = path.utf8.first == slash ? path : workingDirectory + "/" + path
        return "/" + components(of: whole).filter { $0 != "." }.joined(separator: "/")
    }

    /// The absolute path of the directory that contains `path`.
    package static func enclosingDirectory(of path: String) -> String { parent(of: absolute(path)) }

    package static var workingDirectory: String { FileManager.default.currentDirectoryPath }

    /// Without symbolic links; nil if the path leads nowhere.
    package static func canonical(_ path: String) -> String? {
        guard let real = realpath(path, nil) else { return nil }
        defer { free(real) }
        return String(cString: real)
    }

    /// Without symbolic links; the last component need not exist yet.
    package static func resolved(_ path: String) -> String {
        var path = path
        // Limit: as many links in a row as the kernel follows.
        for _ in 0..<40 {
            if let real = canonical(path) { return real }
            guard let target = FileEntry(path).linkText else { break }
            path = target.hasPrefix("/") ? target : parent(of: path) + "/" + target
        }
        return canonical(parent(of: path)).map { ($0 == "/" ? "" : $0) + "/" + name(of: path) } ?? path
    }

    /// Where a symbolic link leads in the end; nil if `path` is no link.
    package static func linkTarget(_ path: String) -> String? { FileStatus(ofEntry: path)?.kind == .link ? resolved(path) : nil }

    /// The first of `path`, `path-2`, `path-3`, … that is free.
    package static func unused(_ path: String) -> String {
        var number = 1
        while Files.exists(number == 1 ? path : "\(path)-\(number)") { number += 1 }
        return number == 1 ? path : "\(path)-\(number)"
    }

    static func components(of path: String) -> [String] { path.utf8.split(separator: slash).map { String(decoding: $0, as: UTF8.self) } }
}
