import ClusterModel

/// Removes data directories that were replaced, when their time is over (D49).
///
/// On a queue of its own: the files of a large server take minutes, and nothing else may wait for that (D34).
actor QuarantineKeeper {
    private let quarantine: Quarantine
    private let executor = QueueExecutor(label: "pgbastion.quarantine")
    nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

    init(_ input: PostgresSettingsInput) { quarantine = Quarantine(input) }

    func prune(keepingDays days: Int, freePercent: UInt64) throws(BastionError) -> [String] {
        try quarantine.deleteExpired(defaultRetentionDays: days, minimumFreePercent: freePercent)
    }
}
