import ClusterModel
import DataCore
import Glibc

/// D47: saves the node's own configuration and key files in the state directory while a rewind or a clone replaces them.
struct LocalFiles: Sendable {
    private let input: PostgresSettingsInput
    private var saved: String { input.savedConfiguration }
    /// Written last, so it also marks the saved files as complete.
    private static let identityFile: String = "pgbastion.identity"
    /// Limit: levels of directories; PostgreSQL's own for included files.
    private static let maximumDepth: Int = 10

    init(_ input: PostgresSettingsInput) { self.input = input }

    /// Keeps files that an interrupted job saved: the data directory may hold the source's by now.
    func saveOnce() throws(BastionError) {
        guard !DurableFiles.exists(saved + "/" + LocalFiles.identityFile) else { return }
        try deleteSaved()
        try DurableFiles.makeDirectory(saved)
        try LocalFiles.copy(files: try files(in: input.dataDirectory), from: input.dataDirectory, to: saved)
        try DurableFiles.write(LocalFiles.identity(of: input.dataDirectory) ?? "", to: saved + "/" + LocalFiles.identityFile)
    }

    func deleteSaved() throws(BastionError) {
        try TreeDeleter(input).delete(generated: saved, reason: "a temporary copy of the node's configuration")
    }

    /// Also deletes configuration files that came from the source.
    func restoreAfterRewind() throws(BastionError) {
        let own: [String] = try savedFiles()
        for name in try files(in: input.dataDirectory) where !own.contains(name) && !name.hasSuffix("/") {
            try DurableFiles.remove(input.dataDirectory + "/" + name)
        }
        try LocalFiles.copy(files: own, from: saved, to: input.dataDirectory)
    }

    /// The configuration of another cluster or major version does not apply to a copy.
    func areSaved(forCopy directory: String) throws(BastionError) -> Bool {
        guard let identity = LocalFiles.identity(of: directory) else { return false }
        return try DurableFiles.read(saved + "/" + LocalFiles.identityFile) == identity
    }

    /// Files that only the source has stay. A recovery target would stop the new replica from following.
    func restore(intoCopy directory: String) throws(BastionError) {
        try LocalFiles.copy(files: try savedFiles(), from: saved, to: directory)
        try AutoConfiguration.delete(RecoverySettings.names.filter { $0.hasPrefix("recovery_target") }, in: directory)
    }

    /// A key of root may be readable by its group. Its copy belongs to the server's user, and PostgreSQL refuses that unless it is private.
    func restrictKey(inCopy directory: String, configFile: String) {
        let configured: [String] = [configFile, directory + "/postgresql.auto.conf"]
            .flatMap { OperatorSettings.entries(of: ["ssl_key_file"], in: $0) }.map(\.value)
        for name in (configured + ["server.key"]).compactMap({ LocalFileRule.relativePath(of: $0, dataDirectory: input.dataDirectory) }) {
            if LocalFiles.type(of: directory + "/" + name) == S_IFREG { chmod(directory + "/" + name, 0o600) }
        }
    }

    /// Paths relative to `directory`. What this user cannot read, PostgreSQL cannot read either.
    private func files(in directory: String) throws(BastionError) -> [String] {
        let configFiles: [String] = [ConfigurationLayout(input, major: DataDirectory.version(directory)?.major ?? 0).configFile]
        let referenced: [String] = (configFiles + [directory + "/postgresql.auto.conf"])
            .flatMap { OperatorSettings.entries(of: LocalFileRule.pathSettings, in: $0) }.map(\.value)
        let rule: LocalFileRule = LocalFileRule(referencedPaths: referenced, dataDirectory: directory)
        return try LocalFiles.expand(names: (try DurableFiles.list(directory) ?? []).filter { rule.includes(name: $0) }, in: directory)
    }

    private func savedFiles() throws(BastionError) -> [String] {
        try LocalFiles.expand(names: (try DurableFiles.list(saved) ?? []).filter { $0 != LocalFiles.identityFile }, in: saved)
    }

    /// Replaces each directory by the files in it. An empty one stays as `name/`: `include_dir` needs it to exist.
    private static func expand(names: [String], in root: String, depth: Int = maximumDepth) throws(BastionError) -> [String] {
        var files: [String] = []
        for name in names {
            let path: String = root + "/" + name
            let type: mode_t? = type(of: path)
            if type == S_IFLNK || (type == S_IFREG && access(path, R_OK) == 0) { files.append(name) }
            guard type == S_IFDIR, depth > 0, access(path, R_OK | X_OK) == 0 else { continue }
            let inner: [String] = (try DurableFiles.list(path) ?? []).map { name + "/" + $0 }
            files += inner.isEmpty ? [name + "/"] : try expand(names: inner, in: root, depth: depth - 1)
        }
        return files
    }

    private static func copy(files: [String], from source: String, to target: String) throws(BastionError) {
        for name in files {
            let directory: String = DurableFiles.parent(of: target + "/" + name)
            try DurableFiles.makeDirectory(directory)
            if !name.hasSuffix("/") { try DurableFiles.copy(source + "/" + name, to: target + "/" + name) }
            try DurableFiles.flushDirectory(directory)
        }
    }

    private static func type(of path: String) -> mode_t? {
        var status: stat = stat()
        return lstat(path, &status) == 0 ? status.st_mode & S_IFMT : nil
    }

    /// The major version and the system identifier, which is the first field of `pg_control`. nil if either cannot be read.
    private static func identity(of directory: String) -> String? {
        let control: [UInt8]
        do { control = try DurableFiles.readBytes(directory + "/global/pg_control") ?? [] } catch { return nil }
        guard control.count >= 8, let version = DataDirectory.version(directory) else { return nil }
        return "\(version.major) \(control.withUnsafeBytes { $0.loadUnaligned(as: UInt64.self) })\n"
    }
}
