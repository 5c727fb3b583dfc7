import BackupArchive
import ClusterModel
import ConfigFiles
import Glibc
import Host

/// Encrypts and decrypts archives with the `age` program.
enum AgeEncryption {
    private static let age: ExternalTool = ExternalTool(program: "age")
    /// How age's errors about the file to decrypt begin. Its errors about an identity file can end with the same words.
    private static let damageErrors: [String] = [
        "failed to read header", "bad header MAC", "failed to read nonce", "failed to decrypt and authenticate payload chunk",
        "unexpected EOF", "trailing data",
    ]

    static let identityHint: String =
        "name the file with the private key: --identity FILE, or backup.identity_file; a restore also takes --kit"

    static func isEncrypted(_ file: ArchiveFile) throws(BastionError) -> Bool {
        let start = try file.bytes(at: 0, count: 32)
        return ["age-encryption.org/", "-----BEGIN AGE"].contains { start.starts(with: $0.utf8) }
    }

    /// Writes the result next to `file`.
    ///
    /// - Parameter recipients: Public keys, paths of files that list them, or that of the backup key.
    static func encrypt(_ file: ArchiveFile, to recipients: [String]) async throws(BastionError) -> ArchiveFile {
        try refusePrivateKeys(in: recipients)
        let target = file.path + ArchiveName.encryptedSuffix
        let options = recipients.flatMap { [option(for: $0), $0] }
        let outcome = try await age.run(["--encrypt", "--output", target] + options + [file.path])
        guard outcome.exitStatus == 0 else {
            throw BastionError(
                .invalidConfiguration, "could not encrypt the backup; nothing was stored", detail: outcome.errorLines.first,
                hint: "check backup.encrypt_to or --encrypt-to, and that this user can read backup.key; "
                    + "`age-keygen -y KEYFILE` prints a public key")
        }
        return try ArchiveFile(path: target)
    }

    /// - Throws: `.preconditionFailed` without a readable, matching identity; `.integrity` if the file is damaged.
    static func decrypt(_ file: ArchiveFile, identityFile: String?) async throws(BastionError) -> ArchiveFile {
        guard let identityFile else { throw BastionError(.preconditionFailed, "the backup is encrypted", hint: identityHint) }
        try refusePrivateKeys(in: [identityFile])
        let staging = try StagingDirectory()
        defer { staging.delete() }
        let source = try staging.createFile(named: "encrypted", from: file.readAll)
        let target = staging.path + "/archive.tar.gz"
        let outcome = try await age.run(["--decrypt", "--identity", identityFile, "--output", target, source.path])
        guard outcome.exitStatus != 0 else { return try ArchiveFile(path: target) }
        // age has one exit status for every failure. Anything unrecognized is not called damage, which could quarantine a good archive.
        let reason = outcome.errorLines.first ?? ""
        guard damageErrors.contains(where: { reason.hasPrefix("age: error: " + $0) }) else {
            throw BastionError(
                .preconditionFailed, "could not decrypt the backup with \"\(identityFile)\"", detail: reason, hint: identityHint)
        }
        throw BastionError(.integrity, "the encrypted backup is damaged", detail: reason)
    }

    /// Safety: age derives the backup key's public key itself, because whoever knows that can forge a backup.
    private static func option(for recipient: String) -> String {
        if recipient.hasPrefix("age1") || recipient.hasPrefix("ssh-") { return "--recipient" }
        return Paths.name(of: recipient) == NodeConfiguration.Backup.keyName ? "--identity" : "--recipients-file"
    }

    private static func refusePrivateKeys(in arguments: [String]) throws(BastionError) {
        guard arguments.contains(where: { $0.contains(BackupKey.prefix) }) else { return }
        throw BastionError(
            .usage, "a private key cannot be an argument", hint: "--encrypt-to takes the public key, --identity the path of the key file")
    }
}
