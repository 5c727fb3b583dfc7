import ClusterModel
import Digests
import FailoverCore

/// Q10: the idempotency keys that the cluster state has dropped for newer ones.
///
/// Every member derives it from the entries that it applies, and keeps it in its snapshots. Safety: neither `apply` nor the state's digest
/// reads it, because earlier versions do not have it. The Raft leader does, before it proposes.
struct IdempotencyArchive: Sendable, Codable {
    /// Limit: the oldest key is forgotten first. A snapshot grows by up to 2.1 MB.
    static let capacity: Int = 100_000

    /// Oldest first. The lowest bit says that the request was applied.
    private var fingerprints: [UInt64] = []

    /// - Parameter oldest: The state's first record before the last entry was applied.
    mutating func keep(oldest: IdempotencyRecord?, ifDroppedFrom state: ClusterState) {
        guard let oldest, oldest.requestID != state.idempotency.first?.requestID else { return }
        fingerprints.append(Self.fingerprint(of: oldest.requestID) | (oldest.result == .applied ? 1 : 0))
        if fingerprints.count > Self.capacity { fingerprints.removeFirst() }
    }

    /// It covers the keys of the state too: entries that are under way may push one out before its repetition is applied.
    func firstResult(of key: RequestID, state: ClusterState) -> ApplyResult? {
        if let known = state.idempotency.last(where: { $0.requestID == key }) { return known.result }
        let wanted: UInt64 = Self.fingerprint(of: key)
        guard let found = fingerprints.last(where: { $0 & ~1 == wanted }) else { return nil }
        return found & 1 == 1 ? .applied : .rejected(rule: "CS5", reason: "an earlier request with this idempotency key changed nothing")
    }

    var isEmpty: Bool { fingerprints.isEmpty }

    private static func fingerprint(of key: RequestID) -> UInt64 {
        SHA256.hash(Array(key.rawValue.utf8)).prefix(8).reduce(0) { (sum: UInt64, byte: UInt8) -> UInt64 in sum << 8 | UInt64(byte) } & ~1
    }
}
