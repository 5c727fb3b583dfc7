import ClusterModel
import Glibc
import Host
import LocalNode

/// Which PostgreSQL a sandbox runs: the newest of this machine, unless somebody names one.
package struct SandboxPrograms: Sendable, Hashable {
    /// A major version.
    package var version: Int?
    /// The directory of its programs.
    package var directory: String?

    package init(version: Int? = nil, directory: String? = nil) {
        self.version = version
        self.directory = directory
    }

    /// Where packages put a major version: Debian's, and those for Red Hat.
    private static let places = [(folder: "/usr/lib/postgresql", prefix: ""), (folder: "/usr", prefix: "pgsql-")]

    /// The directory to use.
    ///
    /// - Throws: `invalid_configuration` with what is there when the wanted one is not.
    func find() throws(BastionError) -> String {
        if let directory { return try checked(Paths.absolute(directory)) }
        let installed = SandboxPrograms.installed()
        if let version, let refusal = FoundingCheck.refusal(of: version) { throw refusal }
        let wanted: ClosedRange<Int> = version.map { $0...$0 } ?? PostgresVersion.supported
        if let found = installed.first(where: { wanted.contains($0.version) }) { return found.directory }
        let known = installed.map { "\($0.version) in \($0.directory)" }.joined(separator: ", ")
        throw BastionError(
            .invalidConfiguration, "the programs of PostgreSQL\(version.map { " \($0)" } ?? "") were not found",
            detail: known.isEmpty ? "no version is installed" : "installed: \(known)",
            hint: "install them: `apt-get install postgresql\(version.map { "-\($0)" } ?? "")`, or name their directory with --bin-dir")
    }

    private func checked(_ directory: String) throws(BastionError) -> String {
        let missing = ["postgres", "initdb", "pg_basebackup", "pg_rewind"].filter { !Files.isExecutable("\(directory)/\($0)") }
        guard missing.isEmpty else {
            throw BastionError(
                .invalidConfiguration, "\"\(directory)\" lacks \(missing.joined(separator: ", "))",
                hint: "name the directory of PostgreSQL's server programs, such as /usr/lib/postgresql/16/bin")
        }
        return directory
    }

    /// The newest first.
    private static func installed() -> [(version: Int, directory: String)] {
        var found: [(version: Int, directory: String)] = []
        for place in places {
            for name in Files.names(in: place.folder) where name.hasPrefix(place.prefix) {
                let directory = "\(place.folder)/\(name)/bin"
                guard let version = Int(name.dropFirst(place.prefix.count)), Files.isExecutable(directory + "/postgres") else { continue }
                found.append((version, directory))
            }
        }
        return found.sorted { $0.version > $1.version }
    }
}
