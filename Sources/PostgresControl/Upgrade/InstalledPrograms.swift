import ClusterModel
import Host

/// AG27: which of PostgreSQL's programs a node uses. A major upgrade cannot edit `postgresql.bin_dir`, so it records where each
/// version is installed, and the version of the data directory selects among them. A `bin_dir` that is not recorded wins.
package struct InstalledPrograms: Sendable {
    private struct Record: Codable {
        /// By major version.
        var directories: [String: String] = [:]
        /// The version for an empty data directory.
        var current: Int
    }

    private let configured: String
    private let file: String

    package init(configured: String, stateDirectory: String) {
        self.configured = configured
        file = stateDirectory + "/postgresql/programs.json"
    }

    package func directory(for dataDirectory: String) -> String {
        guard let record: Record = record, record.directories.values.contains(configured) else { return configured }
        return record.directories["\(DataDirectory.version(dataDirectory)?.major ?? record.current)"] ?? configured
    }

    /// - Parameter preferred: `postgresql.upgrade_bin_dir`.
    func find(major: Int, preferred: String?) async throws(BastionError) -> String {
        let derived: String? = InstalledPrograms.sibling(of: configured, major: major)
        var tried: [String] = []
        for candidate in [preferred, record?.directories["\(major)"], derived, configured].compactMap(\.self) {
            if await OutsideProgram.postgresVersion(candidate) == major { return candidate }
            if !tried.contains(candidate) { tried.append(candidate) }
        }
        throw BastionError(
            .preconditionFailed, "could not find PostgreSQL \(major) in \(tried.joined(separator: ", "))",
            hint: "install it, or set postgresql.upgrade_bin_dir and run `pgbastion config reload`")
    }

    /// Records where `major` is installed, and which version an empty data directory gets.
    func remember(major: Int, directory: String, current: Int) async throws(BastionError) {
        var next: Record = record ?? Record(current: current)
        next.current = current
        next.directories["\(major)"] = directory
        if let own: Int = await OutsideProgram.postgresVersion(configured) { next.directories["\(own)"] = configured }
        try DurableFiles.update(try OwnJSON.encode(next, file), at: file, mode: 0o644)
    }

    func select(current: Int) throws(BastionError) {
        guard var next: Record = record else { return }
        next.current = current
        try DurableFiles.update(try OwnJSON.encode(next, file), at: file, mode: 0o644)
    }

    /// `/usr/lib/postgresql/18/bin` for `/usr/lib/postgresql/15/bin`, and `/usr/pgsql-18/bin` for `/usr/pgsql-15/bin`.
    static func sibling(of directory: String, major: Int) -> String? {
        directory.wholeMatch(of: /(.*\D)\d\d(\/bin\/?)/).map { "\($0.1)\(major)\($0.2)" }
    }

    /// A file that cannot be read counts as none: `doctor` then reports that programs and data differ.
    private var record: Record? {
        do throws(BastionError) {
            guard let text: String = try Files.read(file) else { return nil }
            return try OwnJSON.decode(Record.self, text, file)
        } catch {
            return nil
        }
    }
}
