import ClusterModel
import ConfigFiles
import Glibc
import Host
import Operations
import PostgresControl

/// A new cluster begins with a PostgreSQL that is supported. One that runs with an older version goes on: nodes join it, another cluster
/// follows it, and it comes back from its backup.
package enum FoundingCheck {
    /// - Throws: `invalid_configuration` when this node would make a cluster with programs that are too old, or adopt a server whose
    ///   options would be lost, before it has made anything.
    package static func requireSupported(_ configuration: NodeConfiguration) async throws(BastionError) {
        if let refusal = configuration.adoptionRefusal { throw refusal }
        guard configuration.standbyCluster == nil, let postgres = configuration.postgresql, postgres.bootstrap.method == nil,
            let programs = postgres.binDirectory, let data = postgres.dataDirectory, !Files.isReachable(data + "/PG_VERSION"),
            let version = await OutsideProgram.postgresVersion(programs)
        else { return }
        if let refusal = refusal(of: version) { throw refusal }
    }

    /// nil: a new cluster may have this major version.
    package static func refusal(of version: Int) -> BastionError? {
        let supported = ReleaseTable.own.postgres
        guard version < supported.oldest else { return nil }
        return BastionError(
            .invalidConfiguration, "cannot create a cluster with PostgreSQL \(version)",
            detail: "it reached end of life in November 2025. Existing clusters keep running",
            hint: "install PostgreSQL \(supported.oldest) to \(supported.newest), and name its programs in postgresql.bin_dir")
    }
}
