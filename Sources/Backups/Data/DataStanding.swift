import ClusterModel
import Operations

/// What the daemon's `status` says about the backups of the table data.
package struct DataStanding: Sendable {
    let clusterName: String?
    /// nil without a primary, and in a standby cluster.
    let primary: String?
    /// nil while no node has reported.
    let protection: DataProtection?

    init(asking connection: BackupConnection) async throws(BastionError) {
        let status: JSONValue = try await connection.invoke("status")
        clusterName = status["cluster"]?["name"]?.string
        primary = status["standby"]?["active"]?.bool == true ? nil : status["primary"]?["name"]?.string
        protection = try status["data_protection"].map { (value) throws(BastionError) in
            try JSONText.decode(DataProtection.self, from: value)
        }
    }

    /// The text for an operator whose table data has no restorable backup. Without an answer from a daemon, nothing is claimed.
    package static func problem(ofCluster name: String, asking connection: BackupConnection) async -> String? {
        do throws(BastionError) {
            let standing: DataStanding = try await DataStanding(asking: connection)
            return standing.clusterName == name ? standing.protection?.problemWithRemedies : nil
        } catch {
            return nil
        }
    }
}
