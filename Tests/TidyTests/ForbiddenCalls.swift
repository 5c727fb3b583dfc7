/// A pattern nobody writes here, and what to write instead.
struct ForbiddenCall: Sendable {
    enum Place: Sendable { case everywhere, sources, tests, pureTargets, aboveHost }

    let name: String
    /// Looked for in code without comments and texts.
    let pattern: String
    let place: Place
    let instead: String

    func applies(to file: SourceFile) -> Bool {
        switch place {
        case .everywhere: true
        case .sources: !file.isTest && file.target != "Host"
        case .aboveHost: file.target.flatMap { LayerTable.layers[$0] }.map { $0.level >= 3 } ?? false
        case .tests: file.isTest
        case .pureTargets: file.target.flatMap { $0 == "Host" ? nil : LayerTable.layers[$0] }.map { $0.level <= 2 } ?? false
        }
    }

    static let all = [
        ForbiddenCall(
            name: "try?", pattern: #"\btry\?"#, place: .everywhere,
            instead: "do/catch, and say what happens to the error"),
        ForbiddenCall(
            name: "try!", pattern: #"\btry!"#, place: .everywhere, instead: "do/catch; in tests, a test that throws"),
        ForbiddenCall(
            name: "as!", pattern: #"\bas!"#, place: .everywhere,
            instead: "`as?` with guard, or a type that needs no cast"),
        ForbiddenCall(
            name: "force unwrap", pattern: #"(?:[\w)\]}"]|\?)!(?![=])"#, place: .everywhere,
            instead: "guard let; `try #require` in tests; a precondition that shows the numbers"),
        ForbiddenCall(
            name: "print(", pattern: #"(?:^|[^.\w])print\("#, place: .everywhere,
            instead: "the log, or the terminal of CommandLineInterface"),
        ForbiddenCall(
            name: "Date()", pattern: #"\bDate\(\)"#, place: .everywhere,
            instead: "a time handed in as input, or the shell's clock"),
        ForbiddenCall(
            name: "unseeded randomness", pattern: #"SystemRandomNumberGenerator|\.random\((?!.*using:)"#,
            place: .pureTargets, instead: "randomness handed in as input, or the seeded generator in the value"),
        ForbiddenCall(
            name: "recursive deletion", pattern: #"(?:removeItem|nftw|fts_open|deleteTree)\("#, place: .sources, instead: "`TreeDeleter`"),
        // A recursion written by hand needs one of these.
        ForbiddenCall(name: "rmdir", pattern: #"deleteEmptyDirectory\(|deleteEntry\("#, place: .sources, instead: "`TreeDeleter`"),
        ForbiddenCall(
            name: "direct file call",
            pattern: #"(?:^|[^.\w]|Glibc\.)(?:openat|fopen|opendir|mkdir|mkdirat|mkdtemp|mkstemp|rmdir|unlink|unlinkat|symlink|readlink"#
                + #"|realpath|[lf]?stat|statvfs|f?chmod|[lf]?chown|flock|ftruncate|pgb_(?:write_durably|fsync_path|create_file))\("#
                + #"|\bopen\(.*\bO_[A-Z]+|\b[FRWX]_OK\b|(?:^|[^.\w])rename\([^_]|FileManager|contentsOf: URL|\(to: URL"#,
            place: .aboveHost, instead: "`Files`, `FileEntry`, `OpenFile`, `FileStatus` or `DurableFiles` of Host"),
        ForbiddenCall(
            name: "direct process call",
            pattern: #"(?:^|[^.\w]|Glibc\.)(?:kill\([^_]|(?:killpg|fork|posix_spawn|popen|getpw\w+|pgb_spawn|pgb_detach)\()"#,
            place: .aboveHost, instead: "`HostProcess`, `ChildProcess`, `SpawnRequest` or `UserAccount` of Host"),
        ForbiddenCall(
            name: "function in a Mutex", pattern: #"\b(?:Mutex|NIOLockedValueBox)<\(*(?:\w+: *)?\(*@Sendable"#, place: .everywhere,
            instead: "a struct that holds the function: each access would wrap it again, until calling it overflows the stack"),
        ForbiddenCall(
            name: "Task.sleep in tests", pattern: #"\bTask\.sleep\b"#, place: .tests,
            instead: "a wait for a condition with a deadline"),
    ]
}

/// The short list of files that may do what is forbidden elsewhere. Every entry says why.
enum Exceptions {
    struct Entry {
        let rule: String
        let path: String
        let reason: String
    }

    static let list: [Entry] = [
        Entry(
            rule: "recursive deletion", path: "Sources/PostgresControl/Files/TreeDeleter.swift",
            reason: "the one place that deletes, after proving ownership"),
        Entry(rule: "rmdir", path: "Sources/RaftIO/Storage/StoreFiles.swift", reason: "the files of one Raft snapshot; no recursion"),
        Entry(rule: "rmdir", path: "Sources/RaftIO/Storage/StoppedCopy.swift", reason: "a temporary copy, by a fixed list of names"),
        Entry(rule: "rmdir", path: "Sources/Recovery/ArchiveUnpacking.swift", reason: "undoes exactly what it has just unpacked"),
        Entry(rule: "rmdir", path: "Sources/RaftIO/Recovery/StagedDirectory.swift", reason: "only empty directories"),
        Entry(rule: "rmdir", path: "Sources/RaftIO/Recovery/DirectorySwap.swift", reason: "only empty directories"),
        Entry(rule: "rmdir", path: "Sources/LocalNode/Files/RecoverySite.swift", reason: "only empty directories"),
        Entry(rule: "rmdir", path: "Sources/LocalSandbox/Sandbox+Verbs.swift", reason: "only empty directories"),
        Entry(rule: "rmdir", path: "Sources/PostgresControl/Files/OutsidePlace.swift", reason: "only empty directories"),
        Entry(rule: "rmdir", path: "Sources/PostgresControl/Files/DataPlace.swift", reason: "only empty directories"),
        Entry(
            rule: "unseeded randomness", path: "Sources/Secrecy/CertificateAuthority.swift",
            reason: "the serial number of a certificate must be one that nobody can guess"),
        Entry(
            rule: "unseeded randomness", path: "Sources/Operations/Values/RequestID+Random.swift",
            reason: "two clients that ask at the same time must not have the same id"),
        Entry(
            rule: "unseeded randomness", path: "Sources/Operations/Access/TokenReplacement.swift",
            reason: "an API token must be one that nobody can guess"),
    ]

    /// Executables whose standard output is their interface.
    static let printing = [
        "Tests/Support/RaftStep/", "Tests/Support/LinKV/", "Sources/pgbastion/",
        // Seeds and figures are printed, so that a run can be repeated.
        "Tests/SimulationTests/", "Tests/ScenarioTests/",
    ]

    static func allows(_ rule: String, in path: String) -> Bool {
        if rule == "print(", printing.contains(where: path.hasPrefix) { return true }
        return list.contains { $0.rule == rule && $0.path == path }
    }
}
