import ClusterModel
import ConfigFiles
import Digests
import Glibc
import Host
import LocalNode
import Synchronization

/// One file with every key and address that a restore needs. Invariant: never logged.
package struct RecoveryKit: Codable, Sendable {
    struct Entry: Codable, Sendable, Hashable {
        var name: String
        var text: String
    }

    private static let currentFormat: Int = 1
    /// A restore reads its kit twice, for the plan and for the run.
    private static let standardInput: Mutex<String?> = Mutex(nil)

    var formatVersion: Int = RecoveryKit.currentFormat
    package var cluster: String
    /// Of the state backups.
    var locations: [String]
    var backupKey: String
    /// By path relative to pgBackRest's directory.
    var pgbackrestFiles: [Entry]
    var credentials: StoreCredentials = StoreCredentials()

    /// - Parameter path: `-` is standard input.
    package static func read(_ path: String) throws(BastionError) -> RecoveryKit {
        guard let text = path == "-" ? try readStandardInput() : try Files.read(path) else {
            throw BastionError(.notFound, "there is no recovery kit \"\(path)\"", hint: "copy it to this machine, or pipe it to --kit -")
        }
        return try parsed(text)
    }

    /// Safety: a parser's error could quote a secret.
    static func parsed(_ text: String) throws(BastionError) -> RecoveryKit {
        var (version, kit): (Int64?, RecoveryKit?) = (nil, nil)
        do throws(BastionError) {
            let value: JSONValue = try JSONParser.parse(Array(text.utf8))
            version = value["format_version"]?.integer
            kit = try JSONText.decode(RecoveryKit.self, from: value)
        } catch {}
        if let version, version > currentFormat {
            throw BastionError(.invalidData, "cannot read a recovery kit of format \(version)", hint: "use a newer pgbastion")
        }
        guard let kit, !kit.locations.isEmpty, kit.backupKey.hasPrefix(BackupKey.prefix) else {
            throw BastionError(.invalidData, "this is not a complete recovery kit", hint: "use the file that `backup setup --kit` wrote")
        }
        return kit
    }

    /// The same on every node. Credentials are left out, because they depend on who runs a command.
    var digest: String {
        let options: [String] = pgbackrestFiles.flatMap { file in
            PgBackRestConfiguration(stanza: "", lines: file.text.split(separator: "\n").map(String.init)).options
        }.filter { !PgBackRestConfiguration.isOfNode($0.name) }.map { "[\($0.section)] \($0.name)=\($0.value)" }
        return SHA256.hex(([cluster, backupKey] + locations.sorted() + options.sorted()).joined(separator: "\n"))
    }

    /// What the nodes keep once this kit is saved.
    var key: BackupKey { BackupKey(identity: backupKey, savedKit: BackupKey.SavedKit(digest: digest, locations: locations)) }

    /// What a restore needs besides the kit.
    package var otherNeeds: [String] {
        let repository: PgBackRestConfiguration = PgBackRestConfiguration(
            stanza: cluster, lines: pgbackrestFiles.flatMap { $0.text.split(separator: "\n").map(String.init) })
        var needs: [String] = repository["repo1-host"].map { ["ssh for postgres to \($0)"] } ?? []
        if needs.isEmpty, repository["repo1-type"] ?? "posix" == "posix", let path = repository["repo1-path"] {
            needs.append("a mount with \(path)")
        }
        needs += repository.options.filter { $0.name.hasSuffix("-file") }.map { "the file \($0.value)" }
        return needs + locations.compactMap(credentials.need)
    }

    // MARK: On a node

    /// The files that make a machine go on with this kit, without pgBackRest's.
    package func files(for configuration: NodeConfiguration, at path: String) throws(BastionError) -> [SiteFile] {
        var files: [SiteFile] = try key.files(besideConfiguration: path)
        if let file = configuration.backup.rcloneConfiguration, let text = credentials.rcloneConfiguration {
            files.append(SiteFile(path: file, text: text, isSecret: true))
        }
        return files
    }

    /// None if pgBackRest is configured here. Only root can create them.
    package var missingPgBackRestFiles: [SiteFile] {
        geteuid() == 0 ? PgBackRestFiles().restored(from: Dictionary(pgbackrestFiles.map { ($0.name, $0.text) }) { $1 }) : []
    }

    /// The names of the options that differ in a backup's pgBackRest files. Redacted ones cannot be compared.
    package func pgBackRestDifferences(from archived: [String: String]) -> [String] {
        func parsed(_ texts: [String]) -> PgBackRestConfiguration {
            PgBackRestConfiguration(stanza: cluster, lines: texts.flatMap { $0.split(separator: "\n").map(String.init) })
        }
        guard !archived.isEmpty else { return [] }
        let other: PgBackRestConfiguration = parsed(Array(archived.values))
        let redacted: [String] = other.options.filter { $0.value.contains(Redactor.mark) }.map(\.name)
        return parsed(pgbackrestFiles.map(\.text)).differences(from: other).filter {
            !PgBackRestConfiguration.isOfNode($0) && !redacted.contains($0)
        }
    }

    /// Why no saved kit opens this node's backups; nil if one does, or if they need none.
    package static func problem(cluster: String, copyTo: [String], configurationPath: String) -> String? {
        let files: [Entry] = (PgBackRestFiles().copied() ?? [:]).map { Entry(name: $0.key, text: $0.value) }
        let key: BackupKey?
        // Whoever may not read the key cannot tell.
        do throws(BastionError) { key = try BackupKey.read(besideConfiguration: configurationPath) } catch { return nil }
        guard let key, let saved = key.savedKit else {
            let hasPassphrase: Bool = files.contains { $0.text.contains("-cipher-pass") }
            return hasPassphrase ? "pgBackRest's repository has a passphrase, and no recovery kit was saved" : nil
        }
        guard copyTo.allSatisfy(saved.locations.contains) else { return "backup.copy_to has a location that the recovery kit lacks" }
        let present: RecoveryKit = RecoveryKit(
            cluster: cluster, locations: saved.locations, backupKey: key.identity, pgbackrestFiles: files)
        return files.isEmpty || present.digest == saved.digest ? nil : "pgBackRest's configuration differs from that in the recovery kit"
    }

    private static func readStandardInput() throws(BastionError) -> String? {
        guard isatty(STDIN_FILENO) == 0 else { throw BastionError(.usage, "cannot read a recovery kit from a terminal") }
        return standardInput.withLock { text in
            if text == nil { text = AnyIterator { readLine(strippingNewline: false) }.joined() }
            return text
        }
    }
}
