import ClusterModel
import ConfigFiles
import Host
import LocalNode

/// The age identity to which a cluster's state backups are encrypted, and what a node knows of the recovery kit that holds it.
/// Invariant: never logged.
package struct BackupKey: Codable, Sendable, Hashable {
    struct SavedKit: Codable, Sendable, Hashable {
        var digest: String
        var locations: [String]
    }

    static let prefix: String = "AGE-SECRET-KEY-"

    var identity: String
    var savedKit: SavedKit?

    /// - Returns: nil on a node that has none.
    static func read(besideConfiguration path: String) throws(BastionError) -> BackupKey? {
        let file: String = NodeConfiguration.Backup.keyPath(besideConfiguration: path)
        guard let text = try Files.read(file) else { return nil }
        guard let identity = identity(in: text) else {
            throw BastionError(.invalidData, "\"\(file)\" has no age private key", hint: "copy the file from another node")
        }
        var key: BackupKey = BackupKey(identity: identity)
        guard let saved = try Files.readBytes(savedKitPath(besideConfiguration: path)) else { return key }
        // A damaged record only means that the kit has to be saved again.
        do throws(BastionError) { key.savedKit = try JSONText.decode(SavedKit.self, from: saved) } catch {}
        return key
    }

    static func generate() async throws(BastionError) -> BackupKey {
        let outcome: ExternalTool.Outcome
        do throws(BastionError) { outcome = try await ExternalTool(program: "age-keygen", timeout: .seconds(60)).run([]) } catch {
            throw BastionError(error.code, error.message, detail: error.detail, hint: "install it: apt-get install age")
        }
        // Safety: its standard error has the public key, which is all that is needed to forge a backup.
        guard outcome.exitStatus == 0, let identity = identity(in: String(decoding: outcome.output, as: UTF8.self)) else {
            throw BastionError(.failed, "age-keygen generated no key", hint: "run `age-keygen >/dev/null` to see why")
        }
        return BackupKey(identity: identity)
    }

    /// The key comes first.
    func files(besideConfiguration path: String) throws(BastionError) -> [SiteFile] {
        let key: SiteFile = SiteFile(
            path: NodeConfiguration.Backup.keyPath(besideConfiguration: path), text: identity + "\n", isSecret: true)
        guard let savedKit else { return [key] }
        let record: String = String(decoding: try JSONText.encode(savedKit), as: UTF8.self) + "\n"
        return [key, SiteFile(path: Self.savedKitPath(besideConfiguration: path), text: record)]
    }

    /// Another key is kept: it may be the only one that opens older backups.
    func install(besideConfiguration path: String, for account: ServiceAccount) throws(BastionError) {
        for file in try files(besideConfiguration: path) {
            guard case let former = try Files.read(file.path), former != file.text else { continue }
            if file.isSecret, let former {
                try SiteFile(path: "\(file.path).old-\(wallClockMilliseconds())", text: former, isSecret: true).write(for: account)
            }
            try file.write(for: account)
        }
    }

    private static func savedKitPath(besideConfiguration path: String) -> String {
        Paths.enclosingDirectory(of: path) + "/backup-kit.saved"
    }

    private static func identity(in text: String) -> String? {
        text.split(whereSeparator: \.isNewline).first { $0.hasPrefix(prefix) }.map(String.init)
    }
}
