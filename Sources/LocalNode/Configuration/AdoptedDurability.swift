import ClusterModel
import ConfigFiles
import FailoverCore
import Host
import PostgresControl

/// AG17: an adopted server's commits wait for the standbys that they waited for, and do not skip the cluster's replicas.
package enum AdoptedDurability {
    /// To be called before anything is written to the server's configuration.
    package static func recordStandbys(configuration: NodeConfiguration) throws(BastionError) {
        guard configuration.standbyCluster == nil,
            let names = configuration.adoptionPreview(parameters: [:])?.presentValue(of: "synchronous_standby_names")
        else { return }
        guard let standbys = InheritedStandbys(adoptedNames: names) else { return try DurableFiles.remove(path(for: configuration)) }
        try DurableFiles.makeDirectories(configuration.node.stateDirectory)
        try DurableFiles.replace(MembershipFiles.json(of: standbys), at: path(for: configuration))
    }

    /// nil unless the server's `synchronous_commit` skips the replicas and the node's file says nothing about that.
    static func refusal(for configuration: NodeConfiguration) -> BastionError? {
        let name: String = SynchronousCommit.name
        guard let postgres = configuration.postgresql, configuration.synchronous.mode != .off,
            postgres.initialParameters[name] == nil, postgres.localParameters[name] == nil,
            let value = configuration.adoptionPreview(parameters: [:])?.presentValue(of: name), SynchronousCommit.bypassesWait(value: value)
        else { return nil }
        return BastionError(
            .invalidConfiguration, "cannot adopt the server: \(SynchronousCommit.danger(of: value))", detail: "Nothing was changed",
            hint: "set postgresql.parameters.\(name) to on, or to \(value) to accept the risk")
    }

    static func standbys(for configuration: NodeConfiguration) -> InheritedStandbys? {
        MembershipFiles.read(from: path(for: configuration))
    }

    private static func path(for configuration: NodeConfiguration) -> String {
        configuration.node.stateDirectory + "/adopted-standbys.json"
    }
}
