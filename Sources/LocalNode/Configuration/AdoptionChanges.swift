import ClusterModel
import ConfigFiles
import PostgresControl

extension NodeConfiguration {
    /// See `AdoptionPreview.changes`.
    package var adoptionChanges: [String]? {
        adoptionPreview(parameters: foundingParameters.merging(postgresql?.localParameters ?? [:]) { _, local in local })?.changes
    }

    package var adoptionRefusal: BastionError? { adoptionPreview(parameters: [:])?.refusal ?? AdoptedDurability.refusal(for: self) }

    /// The managed settings of a cluster that this node creates.
    var foundingParameters: [String: String] {
        let kept: [String: String] = raft.bootstrap ? adoptionPreview(parameters: [:])?.keptParameters ?? [:] : [:]
        return kept.merging(postgresql?.initialParameters ?? [:]) { _, configured in configured }
    }

    func adoptionPreview(parameters: [String: String]) -> AdoptionPreview? {
        guard let postgres = postgresql, let directory = postgres.dataDirectory else { return nil }
        return AdoptionPreview(input: postgresInput(postgres, dataDirectory: directory), parameters: parameters)
    }
}
