import ClusterModel
import ConfigFiles
import Host

extension RecoveryKit {
    /// Finds a backup in the kit's locations, and opens it with the kit's key.
    ///
    /// - Parameters:
    ///   - location: `--dir`.
    ///   - identity: `--identity`, which matters only if `trustsAny`.
    ///   - trustsAny: The backup need not be encrypted to the key.
    package func archive(_ word: String, location: String?, identity: String?, configuration: NodeConfiguration?, trustsAny: Bool)
        async throws(BastionError) -> VerifiedArchive
    {
        let staging: StagingDirectory = try StagingDirectory()
        defer { staging.delete() }
        let keyFile: String = staging.path + "/recovery-kit.key"
        try DurableFiles.replace(backupKey + "\n", at: keyFile)
        let opener: ArchiveStores = ArchiveStores(configuration: configuration, credentials: try credentials.environment(in: staging))
        let searched: [String] = location.map { [$0] } ?? [configuration?.backup.directory].compactMap(\.self) + locations
        var lookup: ArchiveLookup = ArchiveLookup(
            opener: opener, stores: try searched.map(opener.open), identityFile: identity ?? keyFile, clusterName: cluster)
        if location == nil { lookup.expectedLocations = lookup.stores.suffix(locations.count).map(\.location) }
        if !trustsAny { lookup.requireKey(keyFile) }
        return try await lookup.open(word)
    }
}
