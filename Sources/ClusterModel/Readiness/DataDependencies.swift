/// What the results of a server's queries depend on besides its WAL: collations, extensions, dictionaries and tablespaces.
package struct DataDependencies: Sendable, Codable, Hashable {
    /// Values are comparable only within one major version, which has its own system identifier.
    package var systemIdentifier: UInt64
    /// For example `extension "hstore"` -> `version 1.8`.
    package var values: [String: String]
    /// For example `files of tablespace "cold" in database "shop"`.
    package var missingFiles: [String]

    package init(systemIdentifier: UInt64, values: [String: String] = [:], missingFiles: [String] = []) {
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
        return missing
            + values.sorted { $0.key < $1.key }.compactMap { (name: String, own: String) -> String? in
                guard let theirs = reference?.values[name], theirs != own else { return nil }
                return "\(name) differs: \(own) here, \(theirs) on the primary"
            }
    }
}
