import FoundationEssentials

/// A path as somebody typed it.
package enum TypedPath {
    /// The path from `/` on: what is started works in another directory, and what is made has to be where the person stands.
    ///
    /// - Parameter home: What `~` stands for where the shell left it: `--token-file=~/token`.
    package static func absolute(_ path: String, home: String? = nil) -> String {
        if let home, path.hasPrefix("~/") { return absolute(home + path.dropFirst()) }
        let whole = path.hasPrefix("/") ? path : FileManager.default.currentDirectoryPath + "/" + path
        return "/" + whole.split(separator: "/").filter { $0 != "." }.joined(separator: "/")
    }

    /// The absolute path of the directory that contains `path`.
    static func parent(of path: String) -> String { "/" + absolute(path).split(separator: "/").dropLast().joined(separator: "/") }
}
