/// What the results of a server's queries depend on besides its WAL: settings, collations, time zones, extensions, dictionaries and
/// tablespaces.
package struct DataDependencies: Sendable, Codable, Hashable {
    /// Values are comparable only within one major version, which has its own system identifier.
    package var systemIdentifier: UInt64
    /// For example `extension "hstore"` -> `version 1.8`.
    package var values: [String: String]
    /// For example `files of tablespace "cold" in database "shop"`.
    package var missingFiles: [String]
    /// The server's settings that change results, by their names in lower case; nil until they were read.
    package var settings: [String: String]?

    package init(systemIdentifier: UInt64, values: [String: String] = [:], missingFiles: [String] = [], settings: [String: String]? = nil) {
        self.settings = settings
        self.systemIdentifier = systemIdentifier
        self.values = values
        self.missingFiles = missingFiles
    }

    /// A name that only one side has is no difference: the two were not read at the same moment. Nor is a file that both lack.
    ///
    /// - Parameter primary: nil if no primary has reported any.
    package func differences(from primary: DataDependencies?) -> [String] {
        let reference: DataDependencies? = primary?.systemIdentifier == systemIdentifier ? primary : nil
        let missing: [String] = missingFiles.filter { reference?.missingFiles.contains($0) != true }.map { "\($0) are missing" }
        let unequal: [String] = (reference.map(differingSettings(from:)) ?? [:]).sorted { $0.key < $1.key }.map {
            "setting \"\($0.key)\" differs: '\(settings?[$0.key] ?? "")' here, '\($0.value)' on the primary"
        }
        return missing + unequal
            + values.sorted { $0.key < $1.key }.compactMap { (name: String, own: String) -> String? in
                guard let theirs = reference?.values[name], theirs != own else { return nil }
                return "\(name) differs: \(own) here, \(theirs) on the primary"
            }
    }

    /// The primary's values of the settings that are different here.
    package func differingSettings(from primary: DataDependencies) -> [String: String] {
        guard primary.systemIdentifier == systemIdentifier else { return [:] }
        return (primary.settings ?? [:]).filter { (settings?[$0.key] ?? $0.value) != $0.value }
    }
}
