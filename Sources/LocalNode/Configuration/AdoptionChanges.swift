import ConfigFiles
import PostgresControl

extension NodeConfiguration {
    /// See `AdoptionPreview.changes`.
    package var adoptionChanges: [String]? {
        guard let postgres = postgresql, let directory = postgres.dataDirectory else { return nil }
        let parameters: [String: String] = postgres.initialParameters.merging(postgres.localParameters) { _, local in local }
        return AdoptionPreview(input: postgresInput(postgres, dataDirectory: directory), parameters: parameters).changes
    }
}
