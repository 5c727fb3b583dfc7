import ClusterModel
import DataCore
import Host

/// Runs the operator's own commands for the archive, which by their definition are text for a shell.
struct ArchiveShell: Sendable {
    let input: PostgresSettingsInput
    let restoreCommand: String?
    /// A file for this user alone, since arguments are there for everybody to read.
    var environment: String { input.ownDirectory + "/archive-environment" }

    func archive(_ file: String, at path: String, _ command: String) async throws(BastionError) -> ProgramResult {
        try await run(ArchiveCommand.expanded(command, path: path, file: file))
    }

    /// By `restore_command`; without one nobody can say.
    ///
    /// - Parameter copyName: Of the temporary copy. Lookups that run at the same time need different ones.
    func look(for file: String, like path: String, copyName: String = "from-archive") async throws(BastionError) -> ArchiveLookupResult {
        guard let command = restoreCommand else { return .unknown }
        let copy = input.ownDirectory + "/" + copyName
        try DurableFiles.remove(copy)
        let result = try await run(ArchiveCommand.expanded(command, path: copy, file: file))
        guard result.succeeded, Files.exists(copy) else { return .nothing }
        let isSame = Files.areEqual(copy, path)
        try DurableFiles.remove(copy)
        return isSame ? .same : .other
    }

    func run(_ text: String) async throws(BastionError) -> ProgramResult {
        // In asynchronous mode, pgBackRest archives only the files that PostgreSQL has marked as ready.
        let script = "unset PGPASSFILE TZ; . \"$3\"; export PGBACKREST_ARCHIVE_ASYNC=n; cd \"$1\" && eval \"$2\""
        return try await ProgramRunner(binDirectory: "/bin").run(
            "sh", ["-c", script, "sh", input.dataDirectory, text, environment], within: .seconds(120))
    }
}

enum ArchiveCommand {
    /// The text of a `restore_command` with its placeholders filled in, each as one word that PostgreSQL leaves alone.
    static func filled(_ text: String, _ values: [CopyMethod.Placeholder: [String]]) -> String {
        let words = values.mapValues { all in
            all.map { value in
                let isPlain = value.utf8.allSatisfy { byte in
                    (byte >= 48 && byte <= 57) || (byte | 0x20 >= 97 && byte | 0x20 <= 122) || "-_./@:".utf8.contains(byte)
                }
                return (isPlain ? value : ShellWord.quoted(value)).split(separator: "%", omittingEmptySubsequences: false).joined(
                    separator: "%%")
            }
        }
        return CopyMethod.filled(text, words).first ?? ""
    }

    /// `%p`, `%f` and `%%` as PostgreSQL replaces them (manual, `archive_command`).
    static func expanded(_ command: String, path: String, file: String) -> String {
        var result = ""
        var rest = command[...]
        while let character = rest.popFirst() {
            guard character == "%", let kind = rest.first else {
                result.append(character)
                continue
            }
            switch kind {
            case "p": result += path
            case "f": result += file
            case "%": result += "%"
            default:
                result.append(character)
                continue
            }
            rest.removeFirst()
        }
        return result
    }
}
