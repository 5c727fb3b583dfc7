import ClusterModel
import Glibc
import Host

/// The programs, libraries, keys and directories that a running server has already opened, and needs again at its next start.
struct StartRequirements {
    /// Limit: a file system with less than this counts as full.
    private static let leastFreeBytes: UInt64 = 1 << 20

    let input: PostgresSettingsInput
    /// Setting -> its value in the configuration files.
    let nextValues: [String: String]
    /// PostgreSQL's `$libdir`.
    let libraryDirectory: String

    var problems: [Readiness.Problem] {
        let start: [String] = program + dataDirectoryMode + libraries(of: "shared_preload_libraries") + certificates
        return start.map { Readiness.Problem(message: $0, blocksRestart: true, blocksPromotion: false) }
            + (storage + libraries(of: "session_preload_libraries")).map {
                Readiness.Problem(message: $0, blocksRestart: true, blocksPromotion: true)
            }
            + passfile.map { Readiness.Problem(message: $0, blocksRestart: false, blocksPromotion: false) }
    }

    private var program: [String] {
        Files.isExecutable(input.program("postgres")) ? [] : ["\(input.program("postgres")) is missing or not executable"]
    }

    private var dataDirectoryMode: [String] {
        guard let status = FileStatus(of: input.dataDirectory), status.permissions & 0o027 != 0 else { return [] }
        return ["data directory \(input.dataDirectory) has invalid permissions; they must be 0700 or 0750"]
    }

    /// libpq ignores a password file that others may read.
    private var passfile: [String] {
        [input.passfile, input.jobPassfile].filter { (FileStatus(of: $0)?.permissions ?? 0) & 0o077 != 0 }
            .map { "password file \($0) has group or world access and is ignored; permissions must be 0600" }
    }

    private func libraries(of setting: String) -> [String] {
        LibrarySearch(
            libraryDirectory: libraryDirectory, searchPath: nextValues["dynamic_library_path"] ?? "$libdir",
            dataDirectory: input.dataDirectory
        ).missing(list: nextValues[setting] ?? "", setting: setting)
    }

    private var certificates: [String] {
        guard ["on", "true", "yes", "1", "t", "y"].contains(nextValues["ssl"]?.lowercased() ?? "off") else { return [] }
        let key: String = absolute(path: nextValues["ssl_key_file"] ?? "server.key")
        let files: [(setting: String, path: String)] = [
            ("ssl_cert_file", nextValues["ssl_cert_file"] ?? "server.crt"), ("ssl_key_file", key),
            ("ssl_ca_file", nextValues["ssl_ca_file"] ?? ""), ("ssl_crl_file", nextValues["ssl_crl_file"] ?? ""),
        ]
        let unreadable: [String] = files.filter { !$0.path.isEmpty && !Files.isReadable(absolute(path: $0.path)) }
            .map { "\($0.setting) \(absolute(path: $0.path)) is missing or not readable" }
        guard unreadable.isEmpty, let status = FileStatus(of: key) else { return unreadable }
        let isAccepted: Bool =
            status.owner.user == 0 ? status.permissions & 0o037 == 0 : status.owner.user == geteuid() && status.permissions & 0o077 == 0
        return isAccepted ? [] : ["private key file \(key) must have permissions 0600, or 0640 if it is owned by root"]
    }

    /// `StorageProbe` watches the WAL directory, which may be on another file system.
    private var storage: [String] {
        let links: String = input.dataDirectory + "/pg_tblspc"
        var places: [(name: String, path: String)] = [("data directory \(input.dataDirectory)", input.dataDirectory)]
        do {
            places += (try Files.list(links) ?? []).sorted().map { ("tablespace \(links)/\($0)", "\(links)/\($0)") }
        } catch {
            return [error.message]
        }
        return places.compactMap { (place: (name: String, path: String)) -> String? in
            guard Files.isWritable(place.path) else { return "\(place.name) is not writable: \(SystemError.last.text)" }
            let isFull: Bool = DiskSpace.freeBytes(at: place.path).map { $0 < StartRequirements.leastFreeBytes } ?? false
            return isFull ? "\(place.name) has no free space" : nil
        }
    }

    private func absolute(path: String) -> String { path.hasPrefix("/") ? path : input.dataDirectory + "/" + path }
}
