import ClusterModel
import DataCore
import Glibc
import Host

/// D47: saves the node's own configuration and key files in the state directory while a rewind or a clone replaces them.
struct LocalFiles: Sendable {
    private let input: PostgresSettingsInput
    private var saved: String { input.savedConfiguration }
    /// Written last, so it also marks the saved files as complete.
    private static let identityFile: String = "pgbastion.identity"
    private static let rewindFile: String = "pgbastion.rewind"
    /// Limit: levels of directories; PostgreSQL's own for included files.
    private static let maximumDepth: Int = 10

    init(_ input: PostgresSettingsInput) { self.input = input }

    /// Keeps what an interrupted rewind saved: the data directory may hold the source's files by now.
    func save(beforeRewind: Bool) throws(BastionError) {
        guard ![LocalFiles.identityFile, LocalFiles.rewindFile].allSatisfy({ Files.exists(saved + "/" + $0) }) else { return }
        try deleteSaved()
        try DurableFiles.makeDirectory(saved)
        try LocalFiles.copy(files: try files(in: input.dataDirectory), from: input.dataDirectory, to: saved)
        if beforeRewind { try DurableFiles.write("", to: saved + "/" + LocalFiles.rewindFile) }
        try DurableFiles.write(
            LocalFiles.identity(of: input.dataDirectory).joined(separator: " "), to: saved + "/" + LocalFiles.identityFile)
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

    /// The configuration of another cluster or major version does not apply to a copy. Damaged data count as this cluster's.
    func areSaved(forCopy directory: String) throws(BastionError) -> Bool {
        guard let text = try Files.read(saved + "/" + LocalFiles.identityFile) else { return false }
        return zip(text.split(separator: " "), LocalFiles.identity(of: directory)).allSatisfy { $0 == "0" || $0 == $1 }
    }

    /// Files that only the source has stay. A recovery target would stop the new replica from following.
    func restore(intoCopy directory: String, withConfiguration: Bool) throws(BastionError) {
        try LocalFiles.copy(files: try savedFiles().filter { withConfiguration || !$0.hasSuffix(".conf") }, from: saved, to: directory)
        try AutoConfiguration.delete(RecoverySettings.names.filter { $0.hasPrefix("recovery_target") }, in: directory)
    }

    /// A key of root may be readable by its group. Its copy belongs to the server's user, and PostgreSQL refuses that unless it is private.
    func restrictKey(inCopy directory: String, configFile: String) {
        let configured: [String] = [configFile, directory + "/postgresql.auto.conf"]
            .flatMap { OperatorSettings.entries(of: ["ssl_key_file"], in: $0) }.map(\.value)
        for name in (configured + ["server.key"]).compactMap({ LocalFileRule.relativePath(of: $0, dataDirectory: input.dataDirectory) }) {
            if LocalFiles.type(of: directory + "/" + name) == .file { FileEntry(directory + "/" + name).setMode(0o600) }
        }
    }

    /// Paths relative to `directory`. What this user cannot read, PostgreSQL cannot read either.
    private func files(in directory: String) throws(BastionError) -> [String] {
        let layout: ConfigurationLayout = ConfigurationLayout(input, major: DataDirectory.version(directory)?.major ?? 0)
        var referenced: [String] = [layout.configFile, layout.hbaFile, layout.identFile, directory + "/postgresql.auto.conf"]
            .flatMap { OperatorSettings.entries(of: LocalFileRule.pathSettings, in: $0) }.map(\.value)
        if Files.isReadable(layout.hbaFile) { referenced += LocalFileRule.nameLists(inHBA: try Files.read(layout.hbaFile) ?? "") }
        let rule: LocalFileRule = LocalFileRule(referencedPaths: referenced, dataDirectory: directory)
        return try LocalFiles.expand(names: (try Files.list(directory) ?? []).filter { rule.includes(name: $0) }, in: directory)
    }

    private func savedFiles() throws(BastionError) -> [String] {
        let names: [String] = (try Files.list(saved) ?? []).filter { $0 != LocalFiles.identityFile && $0 != LocalFiles.rewindFile }
        return try LocalFiles.expand(names: names, in: saved)
    }

    /// Replaces each directory by the files in it. An empty one stays as `name/`: `include_dir` needs it to exist.
    private static func expand(names: [String], in root: String, depth: Int = maximumDepth) throws(BastionError) -> [String] {
        var files: [String] = []
        for name in names {
            let path: String = root + "/" + name
            let type: FileStatus.Kind? = type(of: path)
            if type == .link || (type == .file && Files.isReadable(path)) { files.append(name) }
            guard type == .directory, depth > 0, Files.mayList(path) else { continue }
            let inner: [String] = (try Files.list(path) ?? []).map { name + "/" + $0 }
            files += inner.isEmpty ? [name + "/"] : try expand(names: inner, in: root, depth: depth - 1)
        }
        return files
    }

    private static func copy(files: [String], from source: String, to target: String) throws(BastionError) {
        for name in files {
            let directory: String = Paths.parent(of: target + "/" + name)
            try DurableFiles.makeDirectory(directory)
            // Where the source has a directory in place of this node's link, the directory stays.
            if type(of: target + "/" + name) != .directory { try DurableFiles.copy(source + "/" + name, to: target + "/" + name) }
            try DurableFiles.flushDirectory(directory)
        }
    }

    private static func type(of path: String) -> FileStatus.Kind? { FileStatus(ofEntry: path)?.kind }

    /// The major version and the system identifier, which is the first field of `pg_control`; "0" for what cannot be read.
    private static func identity(of directory: String) -> [String] {
        let identifier: UInt64 = ControlFileHeader(dataDirectory: directory)?.systemIdentifier ?? 0
        return ["\(DataDirectory.version(directory)?.major ?? 0)", "\(identifier)"]
    }
}
