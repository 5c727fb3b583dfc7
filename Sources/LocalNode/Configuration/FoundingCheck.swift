import ClusterModel
import ConfigFiles
import Glibc
import Host
import PostgresControl

/// A new cluster begins with a PostgreSQL that is supported. One that runs with an older version goes on: nodes join it, another cluster
/// follows it, and it comes back from its backup. Nothing is known of a newer version, so its data are not taken over either.
package enum FoundingCheck {
    /// - Throws: `invalid_configuration` when this node would make a cluster with programs that are too old or too new, or adopt a server
    ///   whose options would be lost, before it has made anything.
    package static func requireSupported(_ configuration: NodeConfiguration) async throws(BastionError) {
        if let refusal = configuration.adoptionRefusal { throw refusal }
        guard let postgres = configuration.postgresql, let programs = postgres.binDirectory, let data = postgres.dataDirectory,
            let version = await OutsideProgram.postgresVersion(programs), let refusal = refusal(of: version)
        else { return }
        let hasData: Bool =
            configuration.standbyCluster != nil || postgres.bootstrap.method != nil || Files.isReachable(data + "/PG_VERSION")
        if !hasData || version > PostgresVersion.supported.upperBound { throw refusal }
    }

    /// nil: a new cluster may have this major version.
    package static func refusal(of version: Int) -> BastionError? {
        let supported: ClosedRange<Int> = PostgresVersion.supported
        guard !supported.contains(version) else { return nil }
        return BastionError(
            .invalidConfiguration, "cannot create a cluster with PostgreSQL \(version)",
            detail: version < supported.lowerBound
                ? "it has reached its end of life. Existing clusters keep running" : "it is newer than this release of pgbastion",
            hint: "install PostgreSQL \(supported.lowerBound) to \(supported.upperBound), and name its programs in postgresql.bin_dir")
    }
}
