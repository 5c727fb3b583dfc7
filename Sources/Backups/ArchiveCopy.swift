import BackupArchive
import ClusterModel
import Operations

/// One archive in one location.
package struct ArchiveCopy: Sendable {
    package struct Checked: Sendable {
        /// Decrypted, if a full verification passed.
        package let file: ArchiveFile
        package var report: ArchiveVerifier.Report
    }

    /// nil for standard input.
    package let store: (any ArchiveStore)?
    package let name: String
    /// nil if it was named by its address instead of found in a listing.
    var entry: BackupRepository.Entry?
    var newerID: String?

    package var address: String { store?.address(of: name) ?? "standard input" }

    /// Judged by the names, since damage can hide the manifest.
    func isSuspect(andNotOlderThan other: ArchiveCopy) -> Bool {
        let pattern = /(.+)-(\d{8}T\d{6}Z)-e\d+-i/
        guard [.damaged, .unreadable].contains(entry?.status), let mine = name.prefixMatch(of: pattern),
            let theirs = other.name.prefixMatch(of: pattern)
        else { return false }
        return mine.1 == theirs.1 && mine.2 >= theirs.2
    }

    package func fetch() async throws(BastionError) -> StoredArchive {
        guard let store else { return StoredArchive(file: try StandardStreams.readArchive(), checksum: nil, summary: nil) }
        return try await store.fetch(name)
    }

    package func verify(level: ArchiveVerifier.Level, identityFile: String?) async throws(BastionError) -> Checked {
        try await fetch().verify(level: level, identityFile: identityFile)
    }
}

extension StoredArchive {
    /// Damage is reported, not thrown.
    ///
    /// - Throws: `.preconditionFailed` if `level` is `full` and the archive cannot be decrypted.
    package func verify(level: ArchiveVerifier.Level, identityFile: String?) async throws(BastionError) -> ArchiveCopy.Checked {
        let verifier = ArchiveVerifier(reload: StateReloading.reload)
        let isEncrypted = try AgeEncryption.isEncrypted(file)
        var checked = ArchiveCopy.Checked(
            file: file, report: try verifier.verify(file, sealed: checksum, level: isEncrypted ? .quick : level))
        do throws(BastionError) {
            if isEncrypted, level == .full, checked.report.failure == nil {
                let plain = try await AgeEncryption.decrypt(file, identityFile: identityFile)
                // The checksum file covers the encrypted bytes, and age authenticates what they decrypt to.
                let sealed = checksum == nil ? nil : try plain.sha256()
                checked = ArchiveCopy.Checked(file: plain, report: try verifier.verify(plain, sealed: sealed, level: .full))
            }
            checked.report.excuseNewerVersion()
            if let actual = checked.report.manifest?.id, let listed = summary?.manifest.id, actual != listed {
                throw BastionError(.integrity, "the backup is \(actual), but its summary file describes \(listed)")
            }
        } catch {
            guard error.code == .integrity else { throw error }
            (checked.report.outcome, checked.report.failure) = (.failed, error)
            checked.report.findings = [error.message, error.detail].compactMap { $0 }
        }
        return checked
    }

    /// Not verified. Without an identity, that of an encrypted archive comes from its summary.
    package func manifest(identityFile: String?) async throws(BastionError) -> BackupManifest {
        guard try AgeEncryption.isEncrypted(file) else { return try ArchiveReader.manifest(file) }
        if identityFile == nil, let summary { return summary.manifest }
        let plain = try await AgeEncryption.decrypt(file, identityFile: identityFile)
        return try ArchiveReader.manifest(plain)
    }
}

extension ArchiveVerifier.Report {
    /// A failed report has a manifest only if every hash was right and the state then did not load unchanged, as happens with
    /// fields that this version does not know.
    fileprivate mutating func excuseNewerVersion() {
        guard outcome == .failed, let writer = manifest.flatMap({ SemanticVersion($0.tool.version) }),
            let own = SemanticVersion(BuildInformation.version), writer > own
        else { return }
        let message = "this version cannot load the state that pgbastion \(writer) saved"
        outcome = .unsupported
        findings = [message]
        failure = BastionError(.invalidData, message, detail: "The backup's checksums are correct.", hint: "use a newer pgbastion")
    }
}
