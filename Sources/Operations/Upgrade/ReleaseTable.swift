import ClusterModel

/// What is known of one version: what it reads, writes and speaks, and what somebody who installs it should know.
package struct ReleaseFacts: Codable, Sendable, Hashable {
    package var version: String
    /// The highest `FeatureLevel` that it supports.
    package var featureLevel: UInt32
    package var notes: [String] = []
    package var breakingChanges: [String] = []
    package var configVersion: Int = 1
    package var stateSchema: BuildInformation.SchemaRange = .init(readMin: 1, readMax: 1, write: 1)
    package var protocolRange: BuildInformation.ProtocolRange = .init(min: 1, max: 1)
    /// Major versions of PostgreSQL, the oldest and the newest. The default is that of the releases up to 1.2.0.
    package var postgres: SupportedPostgres = SupportedPostgres(oldest: 14, newest: 18)

    package struct SupportedPostgres: Codable, Sendable, Hashable {
        package var oldest: Int
        package var newest: Int
    }
}

/// The versions this program knows of. A version made later is asked itself: `upgrade-check --binary PATH`.
package enum ReleaseTable {
    package static let all: [ReleaseFacts] = [
        ReleaseFacts(version: "1.0.0", featureLevel: 3), ReleaseFacts(version: "1.1.0", featureLevel: 4),
        ReleaseFacts(version: "1.2.0", featureLevel: 5), own,
    ]

    package static let own: ReleaseFacts = ReleaseFacts(
        version: BuildInformation.version, featureLevel: FeatureLevel.supported,
        notes: ["a rollback to 1.2.0 stays possible", "a cluster below feature level 5 is raised to it, which activates its sites"],
        configVersion: BuildInformation.configurationVersion, stateSchema: BuildInformation.stateSchema,
        protocolRange: BuildInformation.protocolRange,
        postgres: .init(oldest: PostgresVersion.supported.lowerBound, newest: PostgresVersion.supported.upperBound))

    package static func release(_ version: String) -> ReleaseFacts? { all.first { $0.version == version } }
}

/// What the binary of the new version said when the client ran it (`--binary PATH`); the daemon runs no program it is told of.
package struct BinaryReport: Codable, Sendable, Hashable {
    package var path: String
    package var version: String
    package var configVersion: Int
    package var stateSchema: BuildInformation.SchemaRange
    package var `protocol`: BuildInformation.ProtocolRange
    /// Errors of `config validate` on this machine's file; empty when it is valid.
    package var configErrors: [String]
    /// The highest `FeatureLevel` that it supports.
    package var featureLevel: UInt32
    /// The client's machine is no node, so it had no file to validate.
    package var lacksConfiguration: Bool?

    package init(
        path: String, version: String, configVersion: Int, stateSchema: BuildInformation.SchemaRange,
        protocol range: BuildInformation.ProtocolRange, configErrors: [String], featureLevel: UInt32
    ) {
        self.path = path
        self.version = version
        self.configVersion = configVersion
        self.stateSchema = stateSchema
        `protocol` = range
        self.configErrors = configErrors
        self.featureLevel = featureLevel
    }

    /// The version as the checks see it; what a binary does not say is taken from the table.
    var release: ReleaseFacts {
        let known = ReleaseTable.release(version)
        return ReleaseFacts(
            version: version, featureLevel: featureLevel, notes: known?.notes ?? [], breakingChanges: known?.breakingChanges ?? [],
            configVersion: configVersion, stateSchema: stateSchema, protocolRange: `protocol`,
            postgres: known?.postgres ?? ReleaseTable.own.postgres)
    }
}
