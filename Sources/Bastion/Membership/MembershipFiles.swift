import ClusterModel
import ConfigFiles
import FoundationEssentials
import Glibc
import NodeCore
import RaftIO

/// K06: that a node has been a member, and with whom.
struct MembershipRecord: Sendable, Codable, Hashable {
    var clusterID: ClusterID
    var node: NodeName
    var peers: [PeerEndpoint]
    /// RA25: see `MemberSummary.replacedClusters`.
    var replacedClusters: [ClusterID]
    /// The value of `raft.bootstrap`.
    var bootstrapSetting: Bool
}

/// The evidence of a node's membership that is kept outside its Raft directory, so that it survives the loss of that directory.
struct MembershipFiles: Sendable {
    let configuration: NodeConfiguration

    var recordPath: String { configuration.node.stateDirectory + "/membership.json" }
    var progressPath: String { configuration.node.stateDirectory + "/progress.json" }
    private var actionPath: String { configuration.node.stateDirectory + "/last-action" }

    /// The copy of the record in PGDATA. Base backups and `pg_rewind` skip names that begin with `pgsql_tmp`, so it stays with
    /// this volume and does not keep a restored backup from becoming a new cluster.
    var dataRecordPath: String? { configuration.postgresql?.dataDirectory.map { $0 + "/pgsql_tmp.pgbastion-membership" } }

    var hasData: Bool { configuration.postgresql?.dataDirectory.map { access($0 + "/PG_VERSION", F_OK) == 0 } ?? false }

    var record: MembershipRecord? { Self.read(from: recordPath) ?? dataRecordPath.flatMap { Self.read(from: $0) } }

    /// Everything but the contents of the Raft directory.
    func bootstrapPolicy(configurationPath: String) -> BootstrapPolicy {
        let record: MembershipRecord? = record
        var policy: BootstrapPolicy = BootstrapPolicy()
        policy.lastAction = TextFiles.read(actionPath).flatMap { BootstrapPolicy.OperatorAction(rawValue: $0) }
        policy.expectsConfiguredAction = access(Self.firstUseMarker(of: configurationPath), F_OK) == 0
        policy.hasMembershipRecord = access(recordPath, F_OK) == 0
        policy.wasSettingTurnedOn = policy.hasMembershipRecord && record?.bootstrapSetting == false
        policy.formerMembers = record?.peers.map(\.name.rawValue) ?? RememberedMembers(configuration).load().map(\.host)
        policy.restoresBackup = configuration.postgresql?.bootstrap.method != nil && !hasData
        return policy
    }

    /// Readable by the daemon also when root writes it.
    func save(action: BootstrapPolicy.OperatorAction) throws(BastionError) {
        try TextFiles.write(action.rawValue, to: actionPath, mode: 0o644)
    }

    /// An action counts for one start of the daemon.
    func clearAction() throws(BastionError) {
        if TextFiles.read(actionPath)?.isEmpty == false { try TextFiles.write("", to: actionPath, mode: 0o644) }
    }

    /// For `config init --bootstrap` on the node itself: the marker beside the configuration outlives the state directory, and the
    /// action inside it does not.
    func allowFirstBootstrap(configurationPath: String) throws(BastionError) {
        guard access(configuration.node.stateDirectory, W_OK) == 0 else { return }
        try save(action: .configured)
        try TextFiles.write(
            "While this file exists, raft.bootstrap applies to the first start only.\n", to: Self.firstUseMarker(of: configurationPath),
            mode: 0o644)
    }

    private static func firstUseMarker(of configurationPath: String) -> String { configurationPath + ".bootstrap-once" }

    /// nil if the file is missing or damaged.
    static func read<Value: Decodable>(from path: String) -> Value? { TextFiles.read(path).flatMap { decode(json: $0) } }

    static func decode<Value: Decodable>(json: String) -> Value? {
        do { return try StateCodec.decode(Value.self, Array(json.utf8)) } catch { return nil }
    }

    /// For values made of strings and integers, whose encoding cannot fail.
    static func json(of value: some Encodable) -> String { String(decoding: PeerCoding.encode(value), as: UTF8.self) }
}
