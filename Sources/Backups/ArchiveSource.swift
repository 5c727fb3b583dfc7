import BackupArchive
import ClusterModel
import ConfigFiles
import FailoverCore
import Host
import LocalNode
import NodeCore
import Operations

/// Everything of this machine and this moment that an archive needs beside the state; the same code puts archives together
/// in the daemon and offline.
package struct ArchiveSource {
    package var state: ClusterState
    package var index: UInt64
    package var term: UInt64
    package var configIndex: UInt64
    package var members: [ArchivedSnapshot.Member]
    package var source: BackupManifest.Source
    /// As they were observed; empty offline.
    package var nodes: [NodeView] = []
    package var capturedAt: String?
    /// Of this node, nil when it is not known or it has none.
    package var dataDirectory: String?
    package var configurationPath: String
    var request: ArchiveRequest

    package init(
        state: ClusterState, index: UInt64, term: UInt64, configIndex: UInt64, members: [ArchivedSnapshot.Member],
        source: BackupManifest.Source, nodes: [NodeView] = [], capturedAt: String? = nil, dataDirectory: String? = nil,
        configurationPath: String, request: ArchiveRequest
    ) {
        self.state = state
        self.index = index
        self.term = term
        self.configIndex = configIndex
        self.members = members
        self.source = source
        self.nodes = nodes
        self.capturedAt = capturedAt
        self.dataDirectory = dataDirectory
        self.configurationPath = configurationPath
        self.request = request
    }

    static let runbookDirectory = "/etc/pgbastion/runbooks.d"

    private var keepsFreeText: Bool { request.keepsFreeText == true }

    /// - Parameter digests: What the voters said; the archive's own digest is compared with it.
    package func contents(
        agreement: (_ sha256: String) -> Agreement = { _ in Agreement() }, now: WallTime
    ) throws(BastionError) -> BackupContents {
        guard let cluster = state.cluster else {
            throw BastionError(.preconditionFailed, "there is no cluster whose state could be stored", hint: "`pgbastion status`")
        }
        // Limit: a ustar header has 11 octal digits for the time.
        if let time = request.createdAt, !(0...0o777_7777_7777).contains(time) {
            throw BastionError(
                .invalidRequest, "the creation time \(time) is not between 1970 and March 2242",
                hint: "SOURCE_DATE_EPOCH and created_at are seconds since 1970")
        }
        let archived = try RedactedState(state, keepsFreeText: keepsFreeText)
        // Voters report the digest of the state they hold, secrets included.
        let agreed = agreement(archived.originalSHA256)
        var contents = BackupContents(
            createdAt: WallTime(seconds: request.createdAt ?? now.seconds),
            tool: .init(version: BuildInformation.version, commit: BuildInformation.commit),
            cluster: .init(
                id: cluster.id.description, name: cluster.name, epoch: Int64(cluster.epoch), parentID: cluster.parentID?.description),
            source: source,
            raft: .init(
                term: Int64(term), index: Int64(index), configIndex: Int64(configIndex), voters: names(.voter), learners: names(.learner)),
            stateFacts: .init(
                schemaVersion: Int64(state.format), agreedBy: agreed.agreed.sorted(), disagree: agreed.differing.sorted(),
                unreachable: agreed.unreachable.sorted(), counts: counts),
            postgres: .init(
                systemIdentifier: state.systemIdentifier.map { "\($0)" }, primary: state.primary?.node.rawValue,
                timeline: state.primary.map { Int64($0.timeline.rawValue) }),
            state: archived.bytes, membership: try membership(), facts: try facts(),
            runs: try CanonicalJSON.encode(Array((archived.state.runs ?? []).suffix(100))))
        contents.postgres.archivedLSN = nodes.first { $0.name == state.primary?.node }?.archive?.archivedEnd?.description
        contents.series = request.series
        contents.labels = request.labels
        if request.previousClusterID == cluster.id.description { contents.previousID = request.previousID }
        try addFiles(to: &contents)
        contents.redacted += archived.removedSettings.sorted { $0.key < $1.key }.map { .init(.setting, name: $0.key, value: $0.value) }
        return contents
    }

    /// What the voters answered about their digest at the archive's index.
    package struct Agreement: Sendable {
        package var agreed: [String] = []
        package var differing: [String] = []
        package var unreachable: [String] = []

        package init() {}
    }

    private func names(_ suffrage: PeerView.Suffrage) -> [String] { members.filter { $0.suffrage == suffrage }.map(\.name.rawValue) }

    private var counts: [String: Int64] {
        [
            "nodes": Int64(state.nodes.count), "directives": Int64(state.directives.count), "events": Int64(state.decisions.count),
            "timelines": Int64(state.timelines.count), "finished_operations": Int64(state.finished.count),
            "pgconfig": Int64(state.postgresParameters?.values.count ?? 0), "runs": Int64(state.runs?.count ?? 0),
            "backups": Int64(state.backups?.count ?? 0), "locks": Int64(state.locks?.count ?? 0),
        ]
    }

    private struct MembershipFile: Encodable {
        struct Row: Encodable {
            var name: String
            var address: String
            var suffrage: String
        }
        var config_index: Int64
        var members: [Row]
    }

    private func membership() throws(BastionError) -> [UInt8] {
        try CanonicalJSON.encode(
            MembershipFile(
                config_index: Int64(configIndex),
                members: members.map { .init(name: $0.name.rawValue, address: $0.address, suffrage: $0.suffrage.rawValue) }))
    }

    private struct FactsFile: Encodable {
        struct Row: Encodable {
            var name: String
            @Nullable var role: String?
            @Nullable var timeline: Int64?
            @Nullable var lsn: String?
            @Nullable var pg_version: Int64?
            @Nullable var data_dir: String?
            @Nullable var observed_at: String?
        }
        @Nullable var system_identifier: String?
        @Nullable var primary: String?
        @Nullable var timeline: Int64?
        var nodes: [Row]
        var pgbackrest_files: [String: String]?
    }

    private func facts() throws(BastionError) -> [UInt8] {
        let rows = state.sortedNodes.map { node in
            let seen = nodes.first { $0.name == node.name && $0.lastSeenSeconds != nil }
            let isHere = node.name.rawValue == source.node
            return FactsFile.Row(
                name: node.name.rawValue, role: seen?.role.rawValue, timeline: seen?.timeline.map { Int64($0.rawValue) },
                lsn: seen?.lsn?.description, pg_version: seen?.postgresVersion.map { Int64($0) },
                data_dir: isHere ? dataDirectory : nil, observed_at: seen == nil ? nil : capturedAt)
        }
        return try CanonicalJSON.encode(
            FactsFile(
                system_identifier: state.systemIdentifier.map { "\($0)" }, primary: state.primary?.node.rawValue,
                timeline: state.primary.map { Int64($0.timeline.rawValue) }, nodes: rows,
                pgbackrest_files: request.includesConfiguration ? PgBackRestFiles().archived(keepsCommands: keepsFreeText) : nil))
    }

    /// Members 4 and 5. Secrets leave the text in the process that reads the file.
    private func addFiles(to contents: inout BackupContents) throws(BastionError) {
        if request.includesConfiguration {
            do throws(ConfigurationErrors) {
                let clean = try ConfigurationRedaction.redact(path: configurationPath, for: keepsFreeText ? .encryptedBackup : .backup)
                contents.configuration = clean.bytes
                contents.redacted = clean.paths.map { .init(path: $0) }
            } catch {
                throw BastionError(
                    .invalidConfiguration, "the configuration file \"\(configurationPath)\" cannot be put into a backup",
                    detail: error.bastionError.detail ?? error.bastionError.message,
                    hint: "leave it out with --no-config, and repair it: `pgbastion config validate`")
            }
        }
        guard request.includesRunbooks else { return }
        for file in Files.names(in: Self.runbookDirectory) where file.hasSuffix(".yaml") {
            let name = String(file.dropLast(5))
            guard ArchiveMember.isRunbookName(name), let text = Files.text(of: "\(Self.runbookDirectory)/\(file)") else {
                let reason = ArchiveMember.isRunbookName(name) ? "the service user cannot read it" : "its name is not [a-z0-9-]{1,64}"
                contents.redacted.append(.init(.omittedFile, name: "\(Self.runbookDirectory)/\(file)", value: reason))
                continue
            }
            do throws(ConfigurationErrors) {
                let clean = keepsFreeText ? nil : try ConfigurationRedaction.redact(runbook: Array(text.utf8), file: file)
                contents.runbooks[name] = clean?.bytes ?? Array(text.utf8)
                if clean?.paths.isEmpty == false { contents.redacted.append(.init(.runbook, name: name)) }
            } catch {
                let reason: String = "it is not valid YAML, so only an encrypted backup can hold it"
                contents.redacted.append(.init(.omittedFile, name: "\(Self.runbookDirectory)/\(file)", value: reason))
            }
        }
    }
}
