import BackupArchive
import Backups
import ClusterModel
import ConfigFiles
import FailoverCore
import LocalNode
import Operations

/// The archive that a restore reads: found, verified in full, and loaded through the same descriptor.
package struct RestoreSource: Sendable {
    package let archive: VerifiedArchive
    let state: ClusterState
    let files: ArchivedSite

    static let sharedInput: BastionError = BastionError(.usage, "only one file can be read from standard input", hint: "use --kit FILE")

    var manifest: BackupManifest { archive.manifest }
    package var clusterID: ClusterID? { state.cluster?.id ?? ClusterID(manifest.cluster.id) }

    /// - Parameter configuration: nil on a machine that has none.
    static func open(_ input: RestoreInput, configuration: NodeConfiguration?) async throws(BastionError) -> RestoreSource {
        guard input.kit != "-" || input.archive != "-" else { throw Self.sharedInput }
        let kit: RecoveryKit? = try input.kit.map(RecoveryKit.read)
        let archive: VerifiedArchive
        do throws(BastionError) {
            if let kit {
                archive = try await kit.archive(
                    input.archive ?? "latest", location: input.dir, identity: input.identity, configuration: configuration,
                    trustsAny: input.passesOver(ArchiveLookup.keyCheck))
            } else {
                let lookup = try ArchiveLookup(location: input.dir, identity: input.identity, configuration: configuration)
                archive = try await lookup.open(input.archive ?? "latest")
            }
        } catch {
            guard error.code == .integrity || error.code == .invalidData else { throw error }
            throw refusal(
                error.code, error.code == .integrity ? "integrity" : "unsupported_archive", error.message, detail: error.detail,
                hint: error.hint ?? "use another backup: `pgbastion backup list`")
        }
        guard archive.isSealed || input.passesOver("unsealed") else {
            throw refusal(
                .integrity, "unsealed", "the checksum file is missing, so the backup may have been modified",
                detail: "Its contents are consistent.", hint: "use `--override unsealed` to accept it", overridable: true)
        }
        return try RestoreSource(archive, kit: kit)
    }

    /// What is loaded is what was verified (GD5).
    package init(_ archive: VerifiedArchive, kit: RecoveryKit? = nil) throws(BastionError) {
        var members: [String: [UInt8]] = [:]
        let facts = try ArchiveReader.read(archive.file) { (path, piece) throws(BastionError) in members[path, default: []] += piece }
        guard facts.sha256 == archive.sha256 else {
            throw refusal(.integrity, "integrity", "the backup changed while it was read", hint: "try again")
        }
        self.archive = archive
        state = try StateArchive.state(members.removeValue(forKey: ArchiveMember.state) ?? [])
        files = try ArchivedSite(manifest: archive.manifest, members: members, kit: kit)
    }
}
