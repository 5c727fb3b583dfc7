import ClusterModel
import Glibc
import Host

extension BackupRepository {
    /// What `create` made.
    package struct Created: Sendable {
        package var name: String
        package var sha256: String
        package var manifest: BackupManifest
        /// Things worth saying that are no failures.
        package var notes: [String]
        /// Code `.incomplete`: the archive has its name, but it is not known to be durable, or its sidecar or `latest.tar.gz` is missing.
        package var incomplete: BastionError?
    }

    /// Room, a file of another name, verification, its name, its sidecar: in this order (C1). The lock is held by the caller,
    /// who may go on to prune.
    ///
    /// - Parameters:
    ///   - name: `<cluster name>-<id>.tar.gz`; compared with the manifest of what was written.
    ///   - write: Hands the archive, piece by piece, to the sink it is given.
    /// - Throws: `.io`, `.integrity`, or what `write` throws; nothing is left behind then.
    package func create(
        named name: String, holding lock: borrowing Lock, now: WallTime, write: (@escaping ArchiveSink) throws(BastionError) -> Void
    ) throws(BastionError) -> Created {
        var notes = try preflight(now)
        passed(.preflight)
        guard !name.contains("/"), !name.hasPrefix("."), name.hasSuffix(BackupRepository.suffix) else {
            throw BastionError(.integrity, "\"\(name)\" is not the name of a backup")
        }
        let partial = try writePartial(name, write)
        let report: ArchiveVerifier.Report
        let manifest: BackupManifest
        do throws(BastionError) {
            (report, manifest) = try verifyPartial(partial, name)
            passed(.verified)
            try publish(partial, name, report.sha256)
        } catch {
            FileEntry(partial).delete()
            throw error
        }
        notes += report.findings
        return finish(Created(name: name, sha256: report.sha256 ?? "", manifest: manifest, notes: notes, incomplete: nil))
    }

    /// Stores an archive that was verified before it was encrypted. What was written is compared with the summary's checksum.
    package func store(
        encrypted file: ArchiveFile, summary: ArchiveSummary, holding lock: borrowing Lock, now: WallTime
    ) throws(BastionError) -> Created {
        let notes = try preflight(now)
        let name = summary.manifest.archiveName + ArchiveName.encryptedSuffix
        let partial = try writePartial(name) { (sink) throws(BastionError) in try file.readAll(sink) }
        defer { FileEntry(partial).delete() }
        guard try ArchiveFile(path: partial).sha256() == summary.sha256 else {
            throw BastionError(.integrity, "the backup read back from \"\(directory)\" differs from what was written")
        }
        // Before the archive, which cannot be listed without it.
        if !Files.isReachable(path(name)) {
            try DurableFiles.replace(try CanonicalJSON.encode(summary), at: path(name + ArchiveName.summarySuffix))
        }
        try publish(partial, name, summary.sha256)
        return finish(Created(name: name, sha256: summary.sha256, manifest: summary.manifest, notes: notes, incomplete: nil))
    }

    private func writePartial(_ name: String, _ write: (@escaping ArchiveSink) throws(BastionError) -> Void) throws(BastionError) -> String
    {
        let partial = path(".\(name).partial-\(getpid())")
        try DurableFiles.remove(partial, flushes: false)
        try DurableFiles.create(partial) { (file) throws(BastionError) in
            try write { (piece) throws(BastionError) in try DurableFiles.append(piece, to: file, path: partial) }
        }
        passed(.partialWritten)
        return partial
    }

    private func finish(_ published: Created) -> Created {
        var created = published
        let (name, manifest) = (created.name, created.manifest)
        do throws(BastionError) {
            // This is behind the point of no return: the archive has its name, and without a sidecar it is listed as unsealed.
            try DurableFiles.flushDirectory(directory)
            passed(.directorySynced)
            try seal(name, created.sha256)
            passed(.sealed)
            try link(clusterName: manifest.cluster.name)
            passed(.linked)
        } catch {
            created.incomplete = BastionError(
                .incomplete, "backup \"\(name)\" was written, but its checksum file was not", detail: error.description)
        }
        return created
    }

    /// Removes partials older than a day and deals with archives that a crash left without a sidecar.
    private func preflight(_ now: WallTime) throws(BastionError) -> [String] {
        guard let status = FileStatus(ofEntry: directory), status.kind == .directory else {
            throw DurableFiles.failure("could not use directory", directory)
        }
        guard status.permissions & 0o022 == 0 else { throw unfit("it is writable by its group or by others") }
        guard status.owner.user == geteuid() || geteuid() == 0 else { throw unfit("it belongs to another user") }
        if requireMount, FileStatus(of: "/")?.device == status.device {
            throw unfit("it is on the file system of /, and backup.require_mount is set")
        }
        for name in try names() where name.wholeMatch(of: /\..+\.partial-\d+(?:-\d+)?/) != nil {
            guard let partial = FileStatus(ofEntry: path(name)), Int64(partial.modified.tv_sec) < now.seconds - 86_400 else { continue }
            try DurableFiles.remove(path(name), flushes: false)
        }
        let entries = try list()
        for entry in entries where entry.status == .unsealed {
            if ArchiveName.isEncrypted(entry.name) {
                if let hash = entry.sha256, hash == (try summary(of: entry.name).sha256) { try seal(entry.name, hash) }
                continue
            }
            // Anything else than a failed check of the content is left for `verify` to tell.
            let report = try verify(entry.name, level: .full)
            if report.outcome == .unsealed, let hash = report.sha256 { try seal(entry.name, hash) }
        }
        let newest = entries.filter { $0.status == .good }.compactMap { $0.manifest?.createdAt }.max()
        try requireSpace(entries)
        guard let newest, now.seconds < newest.seconds - 300 else { return [] }
        return ["the clock says \(now), before the newest backup of \(newest)"]
    }

    private func requireSpace(_ entries: [Entry]) throws(BastionError) {
        guard let free = DiskSpace.freeBytes(at: directory) else { throw DurableFiles.failure("could not examine", directory) }
        let needed = max(16 << 20, 2 * UInt64(entries.map(\.size).max() ?? 0))
        guard free >= needed else { throw unfit("\(free) bytes are free, \(needed) are needed") }
    }

    /// An archive on which voters disagree is kept aside for whoever looks into it.
    private func verifyPartial(
        _ partial: String, _ name: String
    ) throws(BastionError) -> (ArchiveVerifier.Report, BackupManifest) {
        let file = try ArchiveFile(path: partial)
        var report = try verifier.verify(file, sealed: nil, level: .full)
        if let failure = report.failure {
            if let manifest = try disagreement(file) {
                _ = try DurableFiles.moveWithoutReplacing(partial, to: path(name + ".quarantine"))
                throw BastionError(
                    .integrity, "nodes have different states at the same log index",
                    detail: "other than the backup: \(manifest.state.disagree.joined(separator: ", "))",
                    hint: "the backup is kept as \"\(name).quarantine\"")
            }
            throw failure
        }
        guard let manifest = report.manifest, manifest.archiveName == name else {
            throw BastionError(.integrity, "the backup is not the one that was announced", detail: "expected \"\(name)\"")
        }
        report.findings.removeAll { $0 == "the checksum file is missing" }
        return (report, manifest)
    }

    private func disagreement(_ file: ArchiveFile) throws(BastionError) -> BackupManifest? {
        do throws(BastionError) {
            let manifest = try ArchiveReader.manifest(file)
            return manifest.state.disagree.isEmpty ? nil : manifest
        } catch {
            guard error.code == .io else { return nil }
            throw error
        }
    }

    /// Gives the verified archive its name.
    private func publish(_ partial: String, _ name: String, _ hash: String?) throws(BastionError) {
        if try !DurableFiles.moveWithoutReplacing(partial, to: path(name)) {
            guard try ArchiveFile(path: path(name)).sha256() == hash else {
                throw BastionError(.integrity, "there is another backup named \"\(name)\"")
            }
            try DurableFiles.remove(partial, flushes: false)
        }
        passed(.renamed)
    }

    /// Writes the sidecar.
    package func seal(_ name: String, _ hash: String) throws(BastionError) {
        try DurableFiles.replace(Array("\(hash)  \(name)\n".utf8), at: path(name + ".sha256"))
    }

    /// Points `latest.tar.gz` to the newest good archive of the cluster; leaves it when there is none.
    package func link(clusterName: String) throws(BastionError) {
        guard let newest = newest(of: clusterName, in: try list()) else { return }
        let temporary = path(".latest.partial-\(getpid())")
        try DurableFiles.remove(temporary, flushes: false)
        guard FileEntry(temporary).makeSymbolicLink(to: newest.name) else { throw DurableFiles.failure("could not create", temporary) }
        let (plain, encrypted) = (BackupRepository.latestName, BackupRepository.latestName + ArchiveName.encryptedSuffix)
        let isEncrypted = ArchiveName.isEncrypted(newest.name)
        do throws(BastionError) {
            try DurableFiles.move(temporary, to: path(isEncrypted ? encrypted : plain), flushes: false)
        } catch {
            FileEntry(temporary).delete()
            throw error
        }
        // The other link would point to an outdated archive. A regular file of that name is the operator's.
        let other = path(isEncrypted ? plain : encrypted)
        if FileStatus(ofEntry: other)?.kind == .link { try DurableFiles.remove(other, flushes: false) }
        try DurableFiles.flushDirectory(directory)
    }

    private func unfit(_ reason: String) -> BastionError {
        BastionError(.io, "backup directory \"\(directory)\" cannot be used", detail: reason)
    }
}
