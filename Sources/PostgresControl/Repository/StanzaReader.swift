import ClusterModel
import Host

/// Reads a stanza, its timelines and its segments with pgBackRest. It reads nothing twice until it is told to forget it.
package struct StanzaReader: Sendable {
    /// Runs pgBackRest with these arguments, and returns the lines of its output.
    package typealias Run = @Sendable ([String]) async throws(BastionError) -> [String]

    /// What was read, by repository and path.
    struct Memory: Sendable {
        fileprivate var archives: [Place: [File]] = [:]
        fileprivate var histories: [Place: String] = [:]
        fileprivate var directories: [Place: ArchivedSegments.Directory] = [:]

        /// Keeps the history files, and the directories to which no segment is likely to be added.
        ///
        /// - Parameters:
        ///   - time: Directories with a segment from after it are forgotten.
        ///   - segments: So are the directories of these.
        mutating func forget(changedAfter time: Int64, segments: [String]) {
            let last: Set<Place> = Set(archives.compactMap { place, files in files.last(where: \.isDirectory).map { place + $0.name } })
            directories = directories.filter { place, files in
                !last.contains(place) && files.values.max() ?? .max <= time && !segments.contains { place.path.hasSuffix($0.prefix(16)) }
            }
            archives = [:]
        }
    }

    fileprivate struct Place: Sendable, Hashable {
        var repository: Int64
        var path: String

        static func + (place: Place, name: String) -> Place { Place(repository: place.repository, path: place.path + "/" + name) }
    }

    fileprivate struct File: Sendable {
        var name: String
        /// A directory has none.
        var time: Int64

        var isDirectory: Bool { name.count == 16 && name.allSatisfy(\.isHexDigit) }
    }

    var memory: Memory = Memory()
    private let options: [String]
    private let run: Run

    /// - Parameter options: Those that name the stanza, the configuration and the repositories.
    package init(options: [String], run: @escaping Run) { (self.options, self.run) = (options, run) }

    /// Of the stanza that `archive_command` writes to. Each call of pgBackRest is killed after `timeout`.
    init(archive: PgBackRestArchive, major: Int, input: PostgresSettingsInput, timeout: Duration) throws(BastionError) {
        let environment: [String: String] = try ServerEnvironment.forCopy(input, major: major, owner: input.ownDirectory)
        self.init(options: ["--stanza=" + archive.stanza]) { (arguments: [String]) async throws(BastionError) -> [String] in
            let deadline = Deadline.after(timeout)
            // `env` searches the path, as the shell of `archive_command` does.
            let result: ProgramResult = try await ProgramRunner(binDirectory: "/usr/bin", environment: environment)
                .run("env", archive.invocation + arguments, within: timeout)
            if result.succeeded { return result.output }
            guard !deadline.isOver else { throw BastionError(.timeout, "pgbackrest did not answer within \(TypedQuantity.text(timeout))") }
            throw result.error("pgbackrest failed")
        }
    }

    /// pgBackRest quotes lines of its configuration, and HTTP headers after the first line.
    static func shown(error: String) -> String { String(Redactor().redact(text: error).prefix { !$0.isNewline }.prefix(300)) }

    func info() async throws(BastionError) -> JSONValue { try await json(options + ["info"]) }

    /// Of all repositories that can be read, as `archive-get` searches them all.
    mutating func timelines(of stanza: BackupStanza) async throws(BastionError) -> TimelineTree {
        var tree = TimelineTree()
        for repository in stanza.repositories where repository.error == nil {
            for archive in Self.archives(of: repository, in: stanza) { try await read(archive: archive, into: &tree) }
        }
        for backup in stanza.repositories.flatMap(\.backups) {
            if let end = backup.end { tree.note(timeline: end.timeline, existedAt: backup.startedAt) }
        }
        return tree
    }

    /// By repository, of those that can be read. One directory at a time, so that no answer is large.
    mutating func segments(of stanza: BackupStanza) async throws(BastionError) -> [Int64: ArchivedSegments] {
        var all: [Int64: ArchivedSegments] = [:]
        for repository in stanza.repositories where repository.error == nil {
            var own = ArchivedSegments()
            for archive in Self.archives(of: repository, in: stanza) {
                for entry in try await entries(of: archive) where entry.isDirectory {
                    own.add(try await segments(in: archive + entry.name), in: entry.name)
                }
            }
            all[repository.key] = own
        }
        return all
    }

    private static func archives(of repository: BackupStanza.Repository, in stanza: BackupStanza) -> [Place] {
        repository.archiveIDs.map { Place(repository: repository.key, path: "archive/\(stanza.name)/\($0)") }
    }

    private mutating func read(archive: Place, into tree: inout TimelineTree) async throws(BastionError) {
        let entries: [File] = try await entries(of: archive)
        var directories: [TimelineID: [String]] = [:]
        for entry in entries where entry.isDirectory {
            if let number = UInt32(entry.name.prefix(8), radix: 16) { directories[TimelineID(number), default: []].append(entry.name) }
        }
        for entry in entries.reversed() {
            guard let timeline = TimelineHistoryFile.timeline(ofFile: entry.name) else { continue }
            // Most numbers are placeholders, or are in the history of a later timeline.
            if !tree.hasHistory(of: timeline), directories[timeline] != nil || tree.newest.map({ $0 < timeline }) ?? true {
                tree.add(historyFile: try await history(at: archive + entry.name), of: timeline)
            }
            if tree.hasHistory(of: timeline) { tree.note(timeline: timeline, existedAt: entry.time) }
        }
        for (timeline, names) in directories.sorted(by: { $0.key < $1.key }) {
            for name in names.reversed() {
                guard let last = try await segments(in: archive + name).max(by: { $0.key < $1.key }) else { continue }
                tree.note(segment: name + WALSegment.hex(last.key), of: timeline, archivedAt: last.value)
                break
            }
        }
    }

    private mutating func entries(of archive: Place) async throws(BastionError) -> [File] {
        if let known = memory.archives[archive] { return known }
        let files: [File] = try await list(archive)
        memory.archives[archive] = files
        return files
    }

    private mutating func history(at place: Place) async throws(BastionError) -> String {
        if let known = memory.histories[place] { return known }
        let text: String = try await run(options(for: place) + ["--log-level-console=off", "repo-get", place.path]).joined(separator: "\n")
        memory.histories[place] = text
        return text
    }

    private mutating func segments(in directory: Place) async throws(BastionError) -> ArchivedSegments.Directory {
        if let known = memory.directories[directory] { return known }
        var found: ArchivedSegments.Directory = [:]
        // Neither `.partial` nor `.backup`, nor a file that is still being written.
        for file in try await list(directory) where file.name.dropFirst(24).first == "-" && !file.name.hasSuffix(".tmp") {
            if let number = UInt32(file.name.dropFirst(16).prefix(8), radix: 16) { found[number] = file.time }
        }
        memory.directories[directory] = found
        return found
    }

    /// Sorted by name.
    private func list(_ place: Place) async throws(BastionError) -> [File] {
        let members: [JSONValue.Member] = try await json(options(for: place) + ["repo-ls", place.path]).members ?? []
        return members.sorted { $0.name < $1.name }.map { member in
            File(name: member.name, time: min(max(0, member.value["time"]?.integer ?? 0), WallTime.secondsRange.upperBound))
        }
    }

    private func options(for place: Place) -> [String] { options.filter { !$0.hasPrefix("--repo=") } + ["--repo=\(place.repository)"] }

    private func json(_ arguments: [String]) async throws(BastionError) -> JSONValue {
        let text: String = try await run(["--output=json", "--log-level-console=off"] + arguments).joined()
        // With a wrong passphrase, `info` quotes arbitrary bytes in that repository's status, and escapes few of them.
        return try JSONParser.parse(text.utf8.map { max($0, UInt8(ascii: " ")) })
    }
}
