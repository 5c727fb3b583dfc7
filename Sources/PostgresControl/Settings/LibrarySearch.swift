import Glibc
import Host

/// Looks for loadable libraries where PostgreSQL does.
struct LibrarySearch {
    /// PostgreSQL's `$libdir`.
    let libraryDirectory: String
    /// `dynamic_library_path`.
    let searchPath: String
    let dataDirectory: String

    /// One message for each library of `list`, the value of `setting`, that is not installed.
    func missing(list: String, setting: String) -> [String] {
        let directories: [String] = searchPath.split(separator: ":").map(String.init)
        let names: [String] = list.split(separator: ",").map { String($0.filter { $0 != "\"" }).trimmedLine }
        return names.filter { (name: String) -> Bool in
            let places: [String] = name.contains("/") ? [name] : directories.map { "\($0)/\(name)" } + [name]
            let paths: [String] = places.map { $0.replacing("$libdir", with: libraryDirectory) }
                .map { $0.hasPrefix("/") ? $0 : dataDirectory + "/" + $0 }
            return !name.isEmpty && !paths.contains { isFile(path: $0) || isFile(path: $0 + ".so") }
        }.map { "library \"\($0)\" of \(setting) is not installed" }
    }

    private func isFile(path: String) -> Bool { Files.isReadable(path) && FileStatus(of: path)?.kind != .directory }
}
