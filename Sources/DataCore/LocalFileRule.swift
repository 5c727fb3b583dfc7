/// D47: which entries of a data directory are the node's own configuration, and survive a rewind or a clone.
package struct LocalFileRule: Sendable {
    /// Settings that name a file or directory, by default relative to the data directory.
    package static let pathSettings: Set<String> = [
        "include", "include_if_exists", "include_dir", "hba_file", "ident_file", "krb_server_keyfile", "ssl_ca_file", "ssl_cert_file",
        "ssl_crl_dir", "ssl_crl_file", "ssl_dh_params_file", "ssl_key_file",
    ]
    private static let suffixes: [String] = [".conf", ".crt", ".key", ".pem", ".crl"]
    private static let serverEntries: Set<String> = ["base", "global", "PG_VERSION", "postmaster.pid", "backup_label", "standby.signal"]

    private let referenced: Set<String>

    /// - Parameter paths: The values of `pathSettings`.
    package init(referencedPaths paths: [String], dataDirectory: String) {
        referenced = Set(
            paths.compactMap { LocalFileRule.relativePath(of: $0, dataDirectory: dataDirectory)?.split(separator: "/").first }.map(
                String.init))
    }

    /// - Parameter name: A file or directory directly in the data directory.
    package func includes(name: String) -> Bool {
        // PostgreSQL 12 and later refuse to start with this file.
        if name == "recovery.conf" { return false }
        if LocalFileRule.suffixes.contains(where: { name.hasSuffix($0) }) { return true }
        return referenced.contains(name) && !LocalFileRule.serverEntries.contains(name) && !name.hasPrefix("pg_")
    }

    /// The files that `pg_hba.conf` names as `@FILE`.
    package static func nameLists(inHBA text: String) -> [String] {
        let words: [Substring] = text.split(whereSeparator: \.isNewline).flatMap { (line: Substring) -> [Substring] in
            line.prefix { $0 != "#" }.split { $0.isWhitespace || $0 == "," }
        }
        return words.filter { $0.hasPrefix("@") }.map { String($0.dropFirst()) }
    }

    /// nil if the path is outside the data directory.
    package static func relativePath(of path: String, dataDirectory: String) -> String? {
        guard !path.hasPrefix("/") || path.hasPrefix(dataDirectory + "/") else { return nil }
        let relative: Substring = path.hasPrefix("/") ? path.dropFirst(dataDirectory.count) : path[...]
        let components: [Substring] = relative.split(separator: "/").filter { $0 != "." }
        return components.isEmpty || components.contains("..") ? nil : components.joined(separator: "/")
    }
}
