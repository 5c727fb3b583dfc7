import BackupArchive
import ClusterModel
import FoundationEssentials
import Glibc
import Operations

/// list, show, verify, diff: they change nothing, but for the quarantine that is asked for.
extension BackupCommands {
    /// The state backups in this machine's locations.
    package func list(_ input: BackupInput) async throws(BastionError) -> BackupListOutput {
        let lookup = try lookup(input)
        let listing = try await lookup.list(lookup.stores)
        var output = BackupListOutput(backups: [])
        output.warnings = listing.warnings
        for copy in listing.copies {
            guard let entry = copy.entry, let location = copy.store?.location else { continue }
            if input.all != true {
                guard entry.status == .good, lookup.clusterName == nil || entry.manifest?.cluster.name == lookup.clusterName else {
                    continue
                }
            }
            if let series = input.series, entry.manifest?.series != series { continue }
            var row = BackupListOutput.Row(name: entry.name, sizeBytes: entry.size, status: entry.status.rawValue, keep: entry.isPinned)
            row.locations = [location]
            row.encrypted = ArchiveName.isEncrypted(entry.name)
            if let manifest = entry.manifest {
                row.id = manifest.id
                row.createdAt = manifest.createdAt.description
                row.cluster = manifest.cluster.name
                row.series = manifest.series
                row.index = manifest.raft.index
                row.mode = manifest.source.mode.rawValue
                row.node = manifest.source.node
            }
            output.add(copies: row)
        }
        return output
    }

    package func show(_ input: BackupInput) async throws(BastionError) -> OperationResult {
        let lookup = try lookup(input)
        let found = try await lookup.find(input.archive?.words.first ?? "latest")
        let stored = try await found.copies[0].fetch()
        var manifest = try await stored.manifest(identityFile: lookup.identityFile)
        manifest.secrets.redactFreeText()
        var output = try JSONText.decode(BackupShowOutput.self, from: try CanonicalJSON.encode(manifest))
        output.archive = .init(
            path: found.copies[0].address, sizeBytes: stored.file.size, sha256: try stored.file.sha256(), isSealed: stored.checksum != nil)
        output.notIncluded = BackupShowOutput.neverIncluded
        var result = try OperationResult(output)
        result.warnings += found.warnings
        if lookup.identityFile == nil, try AgeEncryption.isEncrypted(stored.file) {
            result.warnings.append("the backup is encrypted: labels and redacted secrets are shown only with --identity")
        }
        return result
    }

    package func verify(_ input: BackupInput) async throws(BastionError) -> BackupVerifyOutput {
        let lookup = try lookup(input)
        var words = input.archive?.words ?? []
        if input.all != true, words.isEmpty || input.latest == true { words.append("latest") }
        var listings: [ArchiveLookup.Listing] = []
        for word in words { listings.append(try await lookup.find(word)) }
        if input.all == true {
            var all = try await lookup.list(lookup.stores)
            all.copies = all.copies.filter { $0.entry?.status != .quarantined }.sorted { $0.name < $1.name }
            // An unmounted volume or a mistyped location looks like this.
            if all.copies.isEmpty, all.failures.isEmpty { throw lookup.notFound("backup", in: lookup.stores) }
            listings.append(all)
        }
        var output = BackupVerifyOutput(results: [])
        output.warnings = listings.flatMap(\.warnings)
        var seen: Set<String> = []
        for copy in listings.flatMap({ $0.skipped + $0.copies }) where seen.insert(copy.address).inserted {
            if copy.store is RemoteStore { note("downloading \(copy.address)") }
            let row = try await verify(copy, level: input.level.flatMap(ArchiveVerifier.Level.init), identityFile: lookup.identityFile)
            output.results.append(row)
            if input.quarantine == true, row.result == ArchiveVerifier.Outcome.failed.rawValue {
                try await copy.store?.quarantine(copy.name, clusterName: lookup.clusterName)
            }
        }
        // A location that cannot be read was not verified.
        output.results += listings.flatMap(\.failures).map {
            .init(id: nil, name: "-", level: input.level ?? "full", result: "inconclusive", problems: [$0.message])
        }
        return output
    }

    /// - Parameter requested: nil for the most thorough level that is possible without an identity, if there is none.
    private func verify(
        _ copy: ArchiveCopy, level requested: ArchiveVerifier.Level?, identityFile: String?
    ) async throws(BastionError) -> BackupVerifyOutput.Row {
        let stored = try await copy.fetch()
        let isChecksumOnly = try AgeEncryption.isEncrypted(stored.file) && identityFile == nil && requested == nil
        let level = isChecksumOnly ? .quick : requested ?? .full
        var row = BackupVerifyOutput.Row(id: nil, name: copy.name, level: level.rawValue, result: "inconclusive", problems: [])
        row.location = copy.store?.location
        // A damaged archive may have no readable id.
        do { row.id = try await stored.manifest(identityFile: nil).id } catch { row.id = nil }
        do throws(BastionError) {
            let report = try await stored.verify(level: level, identityFile: identityFile).report
            (row.id, row.result, row.problems) = (report.manifest?.id ?? row.id, report.outcome.rawValue, report.findings)
            if isChecksumOnly { row.problems.append("encrypted: the content is verified only with --identity") }
        } catch {
            guard error.code == .preconditionFailed else { throw error }
            row.problems = [error.oneLine]
        }
        return row
    }

    func diff(_ input: BackupInput) async throws(BastionError) -> BackupDiffOutput {
        let lookup = try lookup(input)
        let a = try await lookup.open(input.a ?? "")
        let b = try await lookup.open(input.b ?? "")
        var changes: [BackupDiffOutput.Change] = []
        Self.compare(try state(of: a), try state(of: b), "", &changes)
        return BackupDiffOutput(a: a.manifest.id, b: b.manifest.id, changes: changes)
    }

    /// With redacted settings put back, so that they do not look unset. Encrypted and older archives are redacted here.
    private func state(of archive: VerifiedArchive) throws(BastionError) -> JSONValue {
        let bytes: [UInt8] = try ArchiveReader.member(ArchiveMember.state, of: archive.file)
        var state = try JSONParser.parse(try RedactedState.withoutRulePasswords(bytes))
        let kept: [(String, String)] = (state["pgconfig"]?["values"]?.members ?? []).map { ($0.name, $0.value.string ?? "") }
        for (name, value) in kept + archive.manifest.secrets.settings.map({ ($0.key, $0.value) }) {
            state.set(.string(FreeText.archived(setting: name, value: value)), at: ["pgconfig", "values", name])
        }
        if let runs = state["runs"]?["runbooks"]?.elements {
            let shown: [JSONValue] = runs.map { run in .object((run.members ?? []).filter { !["params", "message"].contains($0.name) }) }
            state.set(.array(shown), at: ["runs", "runbooks"])
        }
        return Redactor().redact(json: state)
    }

    private static func compare(_ a: JSONValue, _ b: JSONValue, _ path: String, _ changes: inout [BackupDiffOutput.Change]) {
        guard a != b else { return }
        guard let before = a.members, let after = b.members else {
            if let old = a.elements, let new = b.elements { return compareLists(old, new, path, &changes) }
            return changes.append(.init(path: path, before: text(a), after: text(b)))
        }
        for name in Set(before.map(\.name) + after.map(\.name)).sorted() {
            let inner = path.isEmpty ? name : "\(path).\(name)"
            switch (a[name], b[name]) {
            case (let old?, let new?): compare(old, new, inner, &changes)
            case (let old, let new): changes.append(.init(path: inner, before: old.map(text), after: new.map(text)))
            }
        }
    }

    /// Histories grow at one end and are cut at the other: what is only in one of them is told.
    private static func compareLists(_ a: [JSONValue], _ b: [JSONValue], _ path: String, _ changes: inout [BackupDiffOutput.Change]) {
        let old = Set(a)
        let new = Set(b)
        for item in a where !new.contains(item) { changes.append(.init(path: "\(path)[]", before: text(item), after: nil)) }
        for item in b where !old.contains(item) { changes.append(.init(path: "\(path)[]", before: nil, after: text(item))) }
    }

    private static func text(_ value: JSONValue) -> String { String(decoding: value.bytes, as: UTF8.self) }
}
