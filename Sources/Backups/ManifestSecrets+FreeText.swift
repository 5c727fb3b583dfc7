import BackupArchive
import ClusterModel
import ConfigFiles

extension BackupManifest.Secrets {
    /// What `backup` says when a restore would lack commands or settings; nil if it lacks none.
    func omissionNotice(isEncrypted: Bool) -> String? {
        let keys: Set<String> = ConfigurationKey.freeTextNames
        let kinds: [BackupManifest.Redacted.Kind] = [.setting, .runbook]
        let paths: [String] = redacted.map(\.path).filter { path in keys.contains(path) || kinds.contains { path.hasPrefix($0.rawValue) } }
        guard !paths.isEmpty else { return nil }
        let remedy: String =
            isEncrypted
            ? "to keep them, use the Unix socket or a token with role admin, and a daemon of this version"
            : "an encrypted backup keeps them: run `pgbastion backup setup --kit FILE`, or set backup.encrypt_to"
        return "these can hold secrets and are not in the backup: \(paths.joined(separator: ", ")); \(remedy)"
    }

    /// Earlier releases listed a setting with every part that they did not recognize as a secret.
    mutating func redactFreeText() {
        let prefix: String = BackupManifest.Redacted.Kind.setting.rawValue
        for (index, entry) in redacted.enumerated() where entry.path.hasPrefix(prefix) {
            redacted[index].value = entry.value.map { FreeText.shown(setting: String(entry.path.dropFirst(prefix.count)), value: $0) }
        }
    }
}
