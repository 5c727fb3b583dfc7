import ClusterModel
import ConfigFiles
import FailoverCore
import Glibc
import Host
import PostgresControl
import RaftIO

/// What a node remembers from its take-over until the migration is finished or rolled back. The saved files lie beside it.
package struct MigrationRecord: Sendable, Codable {
    /// Patroni's systemd service.
    package var patroniUnit: String
    package var wasEnabled: Bool
    /// Patroni's `postgresql.conf`.
    package var configFile: String
    /// Patroni's members, including this one.
    package var members: [String]
    /// nil without synchronous replication.
    package var standbys: InheritedStandbys?
    /// What the state directory held before. A rollback moves everything else aside.
    package var formerEntries: [String]
    /// A rollback has established that no other node will be promoted, and that this one may leave the cluster.
    package var mayLeave: Bool = false

    package init(
        patroniUnit: String, wasEnabled: Bool, configFile: String, members: [String], standbys: InheritedStandbys? = nil,
        formerEntries: [String], mayLeave: Bool = false
    ) {
        self.patroniUnit = patroniUnit
        self.wasEnabled = wasEnabled
        self.configFile = configFile
        self.members = members
        self.standbys = standbys
        self.formerEntries = formerEntries
        self.mayLeave = mayLeave
    }

    package static let directoryName: String = PatroniFiles.migrationDirectoryName
    /// The daemon's handshake has `standbys` under this name, as JSON.
    package static let standbysProperty: String = "inherited_standbys"

    /// Empty without a migration, or without synchronous replication.
    package static func standbysText(for configuration: NodeConfiguration) -> String {
        load(for: configuration)?.standbys.map { MembershipFiles.json(of: $0) } ?? ""
    }

    /// Safety: a replica takes them from a member, because Patroni no longer lists the nodes that were taken over a while ago. With
    /// fewer standbys in its record, it would let commits wait for fewer once it is the Raft leader or the primary.
    ///
    /// - Parameter member: nil on the primary.
    package static func standbys(local: InheritedStandbys?, member: PeerHello?) -> InheritedStandbys? {
        let announced: InheritedStandbys? = member?.properties[standbysProperty].flatMap { MembershipFiles.decode(json: $0) }
        return announced ?? local
    }

    package static func directory(for configuration: NodeConfiguration) -> String {
        configuration.node.stateDirectory + "/" + directoryName
    }

    package static func load(for configuration: NodeConfiguration) -> MigrationRecord? {
        MembershipFiles.read(from: directory(for: configuration) + "/record.json")
    }

    package func save(for configuration: NodeConfiguration) throws(BastionError) {
        try DurableFiles.makeDirectories(Self.directory(for: configuration))
        try DurableFiles.replace(MembershipFiles.json(of: self), at: Self.directory(for: configuration) + "/record.json")
    }
}
