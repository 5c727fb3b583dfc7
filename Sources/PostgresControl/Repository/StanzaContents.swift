import ClusterModel

/// The backups and recoverable periods of a whole stanza, also from before major upgrades.
package struct StanzaContents: Sendable {
    package private(set) var inventory: DataInventory
    /// Of the present cluster; nil if it has no backup.
    private(set) var current: RecoveryMap?

    /// Without a running server: the present is the end of the cluster that the stanza served last.
    package init(reading reader: inout StanzaReader) async throws(BastionError) {
        try await self.init(reading: &reader, systemIdentifier: nil, primary: nil)
    }

    init(reading reader: inout StanzaReader, systemIdentifier: UInt64?, primary: RecoveryMap.Primary?) async throws(BastionError) {
        let info: JSONValue = try await reader.info()
        let whole: BackupStanza = try BackupStanza(info: info, systemIdentifier: systemIdentifier)
        inventory = DataInventory(
            stanza: whole.name,
            repositories: whole.repositories.map { DataInventory.Repository(number: $0.key, error: $0.error.map(StanzaReader.shown)) })
        for cluster in whole.clusters {
            let stanza: BackupStanza = try BackupStanza(info: info, systemIdentifier: cluster.systemIdentifier)
            let isCurrent: Bool = cluster.systemIdentifier == systemIdentifier ?? whole.clusters.last?.systemIdentifier
            guard stanza.repositories.contains(where: { !$0.backups.isEmpty }) else { continue }
            let tree: TimelineTree = try await reader.timelines(of: stanza)
            let map = RecoveryMap(
                stanza: stanza, version: cluster.version, isCurrent: isCurrent, tree: tree, segments: try await reader.segments(of: stanza),
                primary: primary)
            inventory.backups += map.backups
            inventory.periods += map.periods
            if isCurrent { current = map }
        }
        inventory.backups.sort { ($0.finishedAt, $1.repository) > ($1.finishedAt, $0.repository) }
        inventory.periods.sort { ($0.until, $1.repository) > ($1.until, $0.repository) }
    }
}
