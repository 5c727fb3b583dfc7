import BackupArchive
import ClusterModel
import ConfigFiles
import Glibc
import Host
import LocalNode
import Operations

/// An archive that was fetched, decrypted and fully verified.
package struct VerifiedArchive: Sendable {
    /// Read it through this descriptor: its path may no longer exist.
    package let file: ArchiveFile
    package let manifest: BackupManifest
    /// Of `file`.
    package let sha256: String
    /// Whether it has a checksum file.
    package let isSealed: Bool
    /// From the search: locations that could not be read, damaged copies.
    package let warnings: [String]
    /// A newer good archive of the same cluster and series.
    package let newerID: String?
    let location: String
}

/// Resolves what an operator names (`latest`, `latest-verified`, `@TIME`, an id, a file name, a path, a URL or `-`) to an archive.
package struct ArchiveLookup: Sendable {
    /// Archives found in one or more locations, newest first.
    package struct Listing: Sendable {
        package var copies: [ArchiveCopy] = []
        package var warnings: [String] = []
        /// Locations that could not be read.
        package var failures: [BastionError] = []
        /// Copies that `latest` passed over because they are listed as damaged or unreadable.
        package var skipped: [ArchiveCopy] = []
    }

    /// The check that `--override` names to accept a backup that is not encrypted to the backup key.
    package static let keyCheck: String = "unauthenticated"

    let stores: [any ArchiveStore]
    private(set) var identityFile: String?
    private var requiresKey: Bool = false
    /// Locations that should have backups. A volume that is not mounted looks like one that has none.
    var expectedLocations: [String] = []
    /// nil without a configuration: any cluster.
    let clusterName: String?
    private let opener: ArchiveStores

    /// - Parameter location: `--dir`.
    package init(location: String?, identity: String?, configuration: NodeConfiguration?) throws(BastionError) {
        let opener: ArchiveStores = ArchiveStores(configuration: configuration)
        self.init(
            opener: opener, stores: try opener.searched(for: location), identityFile: identity ?? configuration?.backup.identityFile,
            clusterName: configuration?.cluster.name)
        expectedLocations = stores.dropFirst().filter { $0 is DirectoryStore }.map(\.location)
    }

    init(opener: ArchiveStores, stores: [any ArchiveStore], identityFile: String?, clusterName: String?) {
        (self.opener, self.stores, self.identityFile, self.clusterName) = (opener, stores, identityFile, clusterName)
    }

    /// Only a backup that is encrypted to this key is opened: anyone who can write to a location could have made another.
    package mutating func requireKey(_ file: String) { (identityFile, requiresKey) = (file, true) }

    /// Whether the word says by itself where the archive is.
    static func isAddress(_ word: String) -> Bool {
        !word.hasPrefix("@") && (word == "-" || word.contains("/") || BackupLocation.isRemote(word))
    }

    /// If one copy of the archive is damaged, the next is tried.
    package func open(_ word: String) async throws(BastionError) -> VerifiedArchive { try await open(found: try await find(word)) }

    package func open(found: Listing) async throws(BastionError) -> VerifiedArchive {
        var found = found
        var firstFailure: BastionError?
        for copy in found.copies {
            do throws(BastionError) {
                let stored: StoredArchive = try await copy.fetch()
                let isEncrypted: Bool = try AgeEncryption.isEncrypted(stored.file)
                let checked = try await stored.verify(level: .full, identityFile: identityFile)
                if let failure = checked.report.failure { throw failure }
                guard isEncrypted || !requiresKey else { throw Self.unauthenticated(copy, advice: await newestEncrypted(besides: copy)) }
                guard let manifest = checked.report.manifest, let sha256 = checked.report.sha256 else {
                    throw BastionError(.integrity, "the backup could not be verified")
                }
                return VerifiedArchive(
                    file: checked.file, manifest: manifest, sha256: sha256, isSealed: checked.report.outcome != .unsealed,
                    warnings: found.warnings,
                    newerID: copy.newerID ?? Self.newerID(than: manifest, among: localEntries), location: copy.address)
            } catch {
                var failure: BastionError = error
                if requiresKey, error.hint == AgeEncryption.identityHint {
                    let advice: String = await newestEncrypted(besides: copy)
                    failure.hint = "\(advice), or if you trust this one, add `--identity FILE --override \(Self.keyCheck)`"
                }
                firstFailure = firstFailure ?? failure
                found.warnings.append("\(copy.address) was skipped: \(error.message)")
            }
        }
        throw firstFailure ?? notFound("backup", in: stores)
    }

    /// Every copy of the one archive that `word` names; never empty.
    package func find(_ word: String) async throws(BastionError) -> Listing {
        if word == "-" { return Listing(copies: [ArchiveCopy(store: nil, name: word)]) }
        if Self.isAddress(word) { return try await find(address: word) }
        do throws(BastionError) { return try await search(word, in: stores) } catch {
            guard ArchiveName.isArchive(word), Files.isReachable(word) else { throw error }
            return try await find(address: word)
        }
    }

    /// - Throws: If no location can be read.
    package func list(_ stores: [any ArchiveStore]) async throws(BastionError) -> Listing {
        var listing = Listing()
        for store in stores {
            do throws(BastionError) {
                let entries: [BackupRepository.Entry] = try await store.list()
                listing.copies += entries.map { ArchiveCopy(store: store, name: $0.name, entry: $0) }
                if entries.isEmpty, expectedLocations.contains(store.location) {
                    listing.warnings.append("\(store.location) is missing or empty; if it is not mounted, it may have a newer backup")
                }
            } catch {
                listing.failures.append(error)
                listing.warnings.append("backups in \(store.location) were not considered: \(error.detail ?? error.message)")
            }
        }
        if listing.failures.count == stores.count, let failure = listing.failures.first { throw failure }
        listing.copies.sort { first, second in second.entry.flatMap { first.entry?.isNewer(than: $0) } ?? false }
        return listing
    }

    /// The address of an archive, or of a location, which stands for its newest archive.
    private func find(address: String) async throws(BastionError) -> Listing {
        if case .remote = try BackupLocation(parsing: address) {
            let base = address.prefix { $0 != "?" }
            let start = (base.lastIndex(of: "/") ?? base.lastIndex(of: ":")).map(base.index(after:)) ?? base.startIndex
            let name = String(base[start...])
            guard ArchiveName.isArchive(name) else { return try await search("latest", in: [try opener.open(address)]) }
            return Listing(copies: [ArchiveCopy(store: try opener.open(String(base[..<start] + address[base.endIndex...])), name: name)])
        }
        // `latest.tar.gz` is a link, and the checksum file is next to its target.
        guard let path = Paths.canonical(address) else {
            throw BastionError(errno == EACCES ? .io : .notFound, "could not open \"\(address)\"", detail: SystemError.last.text)
        }
        if Files.isReachable(path + "/.") { return try await search("latest", in: [try opener.open(path)]) }
        let name = String(path.split(separator: "/").last ?? "")
        return Listing(copies: [ArchiveCopy(store: try opener.open(String(path.dropLast(name.count))), name: name)])
    }

    private func search(_ word: String, in stores: [any ArchiveStore]) async throws(BastionError) -> Listing {
        let selector = try Self.selector(for: word)
        var listing = try await list(stores)
        let entries = listing.copies.compactMap(\.entry)
        var matches = listing.copies.filter { copy in copy.entry.map { selector.matches($0, clusterName: clusterName) } ?? false }
        let clusters = Set(matches.compactMap { $0.entry?.manifest?.cluster.name }).sorted()
        if clusters.count > 1, clusters.contains("main") {
            matches.removeAll { $0.entry?.manifest?.cluster.name != "main" }
            listing.warnings.append("there are backups of the clusters \(clusters.joined(separator: ", ")); using the default, main")
        } else if clusters.count > 1 {
            throw BastionError(
                .usage, "there are backups of several clusters: \(clusters.joined(separator: ", "))",
                hint: "specify the backup by its id: `pgbastion backup list -o json\(dirOption(for: stores))`")
        }
        while word == "latest-verified", let copy = matches.first {
            if try await copy.verify(level: .full, identityFile: identityFile).report.outcome == .passed { break }
            listing.warnings.append("\(matches.removeFirst().address) was skipped: it fails verification")
        }
        guard let chosen = matches.first else { throw listing.failures.first ?? notFound("backup \"\(word)\"", in: stores) }
        if word == "latest" { listing.skipped = listing.copies.filter { $0.isSuspect(andNotOlderThan: chosen) } }
        listing.warnings += listing.skipped.map { "\($0.address) was skipped: it is \($0.entry?.status.rawValue ?? "damaged")" }
        let newerID = chosen.entry?.manifest.flatMap { Self.newerID(than: $0, among: entries) }
        listing.copies = matches.filter { $0.entry?.manifest?.id == chosen.entry?.manifest?.id }
        for index in listing.copies.indices { listing.copies[index].newerID = newerID }
        return listing
    }

    /// What to restore instead of `refused`, for a hint.
    private func newestEncrypted(besides refused: ArchiveCopy) async -> String {
        var copies: [ArchiveCopy] = []
        do throws(BastionError) { copies = try await list(stores).copies } catch {}
        let manifests: [BackupManifest] = copies.filter { $0.name != refused.name && ArchiveName.isEncrypted($0.name) }
            .compactMap { $0.entry?.status == .good ? $0.entry?.manifest : nil }
        guard let newest = manifests.first(where: { $0.cluster.name == clusterName }) else { return "name another backup" }
        return "name another backup (the newest encrypted one is \(ShellWord.quotedIfNeeded(newest.id)))"
    }

    private static func unauthenticated(_ copy: ArchiveCopy, advice: String) -> BastionError {
        refusal(
            .preconditionFailed, keyCheck, "the backup \"\(copy.address)\" is not encrypted to the cluster's backup key",
            detail: "It may be forged, and the commands in it would be run.",
            hint: "\(advice), or if you trust this one, add `--override \(keyCheck)`", overridable: true)
    }

    private static func selector(for word: String) throws(BastionError) -> ArchiveSelector {
        guard word.hasPrefix("@") else { return ["latest", "latest-verified"].contains(word) ? .newest(until: nil) : .named(word) }
        let milliseconds = try TimeArgument.milliseconds(String(word.dropFirst()), now: WallTime.now.description, field: "archive")
        return .newest(until: WallTime(seconds: milliseconds / 1_000))
    }

    /// Only used to point out a newer archive, so an unreadable directory is no error.
    private var localEntries: [BackupRepository.Entry] {
        do { return try (stores.first as? DirectoryStore)?.list() ?? [] } catch { return [] }
    }

    private static func newerID(than manifest: BackupManifest, among entries: [BackupRepository.Entry]) -> String? {
        entries.filter { $0.status == .good }.sorted { $0.isNewer(than: $1) }.compactMap(\.manifest).first { other in
            other.cluster.id == manifest.cluster.id && other.series == manifest.series
                && (other.cluster.epoch, other.raft.index, other.createdAt) > (
                    manifest.cluster.epoch, manifest.raft.index, manifest.createdAt
                )
        }?.id
    }

    /// A hint's `--dir`, so that its command looks where this one did.
    func dirOption(for stores: [any ArchiveStore]) -> String {
        guard stores.count == 1, stores[0].location != opener.settings.directory else { return "" }
        return " --dir \(ShellWord.quoted(stores[0].location))"
    }

    /// Neither a configuration nor the operator has named a location, so what is found says nothing about the cluster's backups.
    func isOnWorkstation(searching stores: [any ArchiveStore]) -> Bool {
        opener.configuration == nil && stores.map(\.location) == [opener.settings.directory]
    }

    package func notFound(_ what: String, in stores: [any ArchiveStore]) -> BastionError {
        guard !isOnWorkstation(searching: stores) else {
            return BastionError(
                .notFound, "this machine is not a node, and has no \(what) in \"\(opener.settings.directory)\"",
                hint: "run the command on a node, or name a location with --dir")
        }
        return BastionError(
            .notFound, "there is no \(what) in \(stores.map { "\"\($0.location)\"" }.joined(separator: " or "))",
            hint:
                "`pgbastion backup list --all\(dirOption(for: stores))` shows what is there and which node has the newest; --dir names another location"
        )
    }
}
