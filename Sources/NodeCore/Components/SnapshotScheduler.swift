/// ST6: decides when the log is compacted.
struct SnapshotScheduler: Sendable {
    /// Limit: a snapshot is due after this many entries or bytes.
    private static let entryThreshold: Int = 4096
    private static let byteThreshold: Int = 8 << 20

    private var entriesSinceSnapshot: Int = 0
    private var bytesSinceSnapshot: Int = 0
    private var isEncoding: Bool = false

    mutating func recordEntry(byteCount: Int) {
        entriesSinceSnapshot += 1
        bytesSinceSnapshot += byteCount
    }

    /// - Returns: Whether the caller must have the state encoded. Only one encoding runs at a time.
    mutating func beginEncodingIfDue() -> Bool {
        guard entriesSinceSnapshot >= Self.entryThreshold || bytesSinceSnapshot >= Self.byteThreshold, !isEncoding else { return false }
        isEncoding = true
        resetCounters()
        return true
    }

    mutating func finishEncoding() { isEncoding = false }

    mutating func resetCounters() {
        entriesSinceSnapshot = 0
        bytesSinceSnapshot = 0
    }
}
