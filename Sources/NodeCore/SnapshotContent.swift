import FailoverCore

/// What a Raft snapshot holds: the fields of the cluster state and one more, which a reader of only the state ignores.
package struct SnapshotContent: Sendable, Codable {
    package let state: ClusterState
    let olderKeys: IdempotencyArchive

    private enum CodingKeys: CodingKey { case olderKeys }

    init(state: ClusterState, olderKeys: IdempotencyArchive) {
        self.state = state
        self.olderKeys = olderKeys
    }

    package init(from decoder: any Decoder) throws {
        state = try ClusterState(from: decoder)
        let container: KeyedDecodingContainer<CodingKeys> = try decoder.container(keyedBy: CodingKeys.self)
        olderKeys = try container.decodeIfPresent(IdempotencyArchive.self, forKey: .olderKeys) ?? IdempotencyArchive()
    }

    package func encode(to encoder: any Encoder) throws {
        try state.encode(to: encoder)
        guard !olderKeys.isEmpty else { return }
        var container: KeyedEncodingContainer<CodingKeys> = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(olderKeys, forKey: .olderKeys)
    }
}
