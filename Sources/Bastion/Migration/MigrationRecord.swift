import ClusterModel
import ConfigFiles
import FailoverCore
import Glibc
import PostgresControl
import RaftIO

/// What a node remembers from its take-over until the migration is finished or rolled back. The saved files lie beside it.
struct MigrationRecord: Sendable, Codable {
    /// Patroni's systemd service.
    var patroniUnit: String
    var wasEnabled: Bool
    /// Patroni's `postgresql.conf`.
    var configFile: String
    /// Patroni's members, including this one.
    var members: [String]
    /// nil without synchronous replication.
    var standbys: InheritedStandbys?
    /// What the state directory held before. A rollback moves everything else aside.
    var formerEntries: [String]
    /// A rollback has established that no other node will be promoted, and that this one may leave the cluster.
    var mayLeave: Bool = false

    static let directoryName: String = PatroniFiles.migrationDirectoryName
    /// The daemon's handshake has `standbys` under this name, as JSON.
    static let standbysProperty: String = "inherited_standbys"

    /// Empty without a migration, or without synchronous replication.
    static func standbysText(for configuration: NodeConfiguration) -> String {
        load(for: configuration)?.standbys.map { MembershipFiles.json(of: $0) } ?? ""
    }

    /// Safety: a replica takes them from a member, because Patroni no longer lists the nodes that were taken over a while ago. With
    /// fewer standbys in its record, it would let commits wait for fewer once it is the Raft leader or the primary.
    ///
    /// - Parameter member: nil on the primary.
    static func standbys(source: PatroniSource, member: PeerHello?) -> InheritedStandbys? {
        let announced: InheritedStandbys? = member?.properties[standbysProperty].flatMap { MembershipFiles.decode(json: $0) }
        return announced ?? source.inheritedStandbys
    }

    static func directory(for configuration: NodeConfiguration) -> String { configuration.node.stateDirectory + "/" + directoryName }

    static func load(for configuration: NodeConfiguration) -> MigrationRecord? {
        MembershipFiles.read(from: directory(for: configuration) + "/record.json")
    }

    func save(for configuration: NodeConfiguration) throws(BastionError) {
        try makeDirectories(Self.directory(for: configuration))
        try TextFiles.write(MembershipFiles.json(of: self), to: Self.directory(for: configuration) + "/record.json")
    }
}
