import ClusterModel
import Host

/// Deletes old data and what rewinds saved when their retention ends (D49), and the copies of abandoned clones.
///
/// On a queue of its own: the files of a large server take minutes, and nothing else may wait for that (D34).
actor QuarantineKeeper {
    private let input: PostgresSettingsInput
    private let executor = QueueExecutor(label: "pgbastion.quarantine")
    nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

    init(_ input: PostgresSettingsInput) { self.input = input }

    func prune(keepingDays days: Int, freePercent: UInt64) throws(BastionError) -> [String] {
        let old: [String] = try Quarantine(input).deleteExpired(defaultRetentionDays: days, minimumFreePercent: freePercent)
        let place: DataPlace = DataPlace(input.dataDirectory)
        // Safety: no job runs beside a server, so a copy that was listed before the server was seen is abandoned.
        let abandoned: [String] = try place.clones(on: OutsidePlace.all(of: place.path))
        guard DataDirectory.hasPostmaster(input.dataDirectory), !Files.exists(input.markerFile) else { return old }
        for path in abandoned { try TreeDeleter(input).delete(generated: path, reason: "the copy of an interrupted clone") }
        return try old + abandoned + LostFiles(input).deleteExpired(retentionDays: days, minimumFreePercent: freePercent)
    }
}
