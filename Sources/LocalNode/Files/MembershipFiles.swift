import ClusterModel
import ConfigFiles
import FoundationEssentials
import Glibc
import Host
import NodeCore
import RaftIO

/// K06: that a node has been a member, and with whom.
package struct MembershipRecord: Sendable, Codable, Hashable {
    package var clusterID: ClusterID
    package var node: NodeName
    package var peers: [PeerEndpoint]
    /// RA25: see `MemberSummary.replacedClusters`.
    package var replacedClusters: [ClusterID]
    /// The value of `raft.bootstrap`.
    var bootstrapSetting: Bool

    package init(clusterID: ClusterID, node: NodeName, peers: [PeerEndpoint], replacedClusters: [ClusterID], bootstrapSetting: Bool) {
        self.clusterID = clusterID
        self.node = node
        self.peers = peers
        self.replacedClusters = replacedClusters
        self.bootstrapSetting = bootstrapSetting
    }
}

/// The evidence of a node's membership that is kept outside its Raft directory, so that it survives the loss of that directory.
package struct MembershipFiles: Sendable {
    package let configuration: NodeConfiguration

    package init(configuration: NodeConfiguration) { self.configuration = configuration }

    package var recordPath: String { configuration.node.stateDirectory + "/membership.json" }
    package var progressPath: String { configuration.node.stateDirectory + "/progress.json" }
    private var actionPath: String { configuration.node.stateDirectory + "/last-action" }

    /// The copy of the record in PGDATA. Base backups and `pg_rewind` skip names that begin with `pgsql_tmp`, so it stays with
    /// this volume and does not keep a restored backup from becoming a new cluster.
    package var dataRecordPath: String? { configuration.postgresql?.dataDirectory.map { $0 + "/pgsql_tmp.pgbastion-membership" } }

    package var hasData: Bool { configuration.postgresql?.dataDirectory.map { Files.isReachable($0 + "/PG_VERSION") } ?? false }

    package var record: MembershipRecord? { Self.read(from: recordPath) ?? dataRecordPath.flatMap { Self.read(from: $0) } }

    /// Everything but the contents of the Raft directory.
    package func bootstrapPolicy(configurationPath: String) -> BootstrapPolicy {
        let record: MembershipRecord? = record
        var policy: BootstrapPolicy = BootstrapPolicy()
        policy.lastAction = Files.text(of: actionPath).flatMap { BootstrapPolicy.OperatorAction(rawValue: $0) }
        policy.expectsConfiguredAction = Files.isReachable(Self.firstUseMarker(of: configurationPath))
        policy.hasMembershipRecord = Files.isReachable(recordPath)
        policy.wasSettingTurnedOn = policy.hasMembershipRecord && record?.bootstrapSetting == false
        policy.formerMembers = record?.peers.map(\.name.rawValue) ?? RememberedMembers(configuration).load().map(\.host)
        policy.restoresBackup = configuration.postgresql?.bootstrap.method != nil && !hasData
        return policy
    }

    /// Readable by the daemon also when root writes it.
    package func save(action: BootstrapPolicy.OperatorAction) throws(BastionError) {
        try DurableFiles.replace(action.rawValue, at: actionPath, mode: 0o644)
    }

    /// An action counts for one start of the daemon.
    package func clearAction() throws(BastionError) {
        if Files.text(of: actionPath)?.isEmpty == false { try DurableFiles.replace("", at: actionPath, mode: 0o644) }
    }

    /// For `config init --bootstrap` on the node itself: the marker beside the configuration outlives the state directory, and the
    /// action inside it does not.
    package func allowFirstBootstrap(configurationPath: String) throws(BastionError) {
        guard Files.isWritable(configuration.node.stateDirectory) else { return }
        try save(action: .configured)
        try DurableFiles.replace(
            "While this file exists, raft.bootstrap applies to the first start only.\n", at: Self.firstUseMarker(of: configurationPath),
            mode: 0o644)
    }

    private static func firstUseMarker(of configurationPath: String) -> String { configurationPath + ".bootstrap-once" }

    /// nil if the file is missing or damaged.
    package static func read<Value: Decodable>(from path: String) -> Value? { Files.text(of: path).flatMap { decode(json: $0) } }

    package static func decode<Value: Decodable>(json: String) -> Value? {
        do { return try StateCodec.decode(Value.self, Array(json.utf8)) } catch { return nil }
    }

    /// For values made of strings and integers, whose encoding cannot fail.
    package static func json(of value: some Encodable) -> String { String(decoding: PeerCoding.encode(value), as: UTF8.self) }
}
