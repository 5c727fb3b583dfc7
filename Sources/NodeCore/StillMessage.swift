import ClusterModel
import FailoverCore

/// Twice a second everybody says that what was reported last still holds. While nothing changes, these few bytes take the place of
/// the reports: only a member that has shown that it knows them gets one.
package enum StillMessage: Sendable, Hashable {
    /// From a node: its report of this number. `heard` is the last report of the leader that it has; 0: none.
    case report(number: UInt64, heard: UInt64)
    /// From the leader of `term`: what its report `since` said, when no report of a node was older than `ageMilliseconds`.
    case clusterReport(term: UInt64, since: UInt64, ageMilliseconds: UInt64)
}

extension StillMessage {
    /// A tag, then numbers of eight bytes, the highest byte first.
    var encoded: [UInt8] {
        let (tag, numbers): (UInt8, [UInt64]) =
            switch self {
            case .report(let number, let heard): (1, [number, heard])
            case .clusterReport(let term, let since, let age): (2, [term, since, age])
            }
        return numbers.reduce(into: [tag]) { bytes, number in
            for shift in stride(from: 56, through: 0, by: -8) { bytes.append(UInt8(truncatingIfNeeded: number >> UInt64(shift))) }
        }
    }

    init(decoding bytes: ArraySlice<UInt8>) throws(MalformedMessage) {
        let numbers = stride(from: bytes.startIndex + 1, to: bytes.endIndex, by: 8).map { start in
            bytes[start..<min(start + 8, bytes.endIndex)].reduce(0) { $0 << 8 | UInt64($1) }
        }
        switch (bytes.first, bytes.count) {
        case (1, 17): self = .report(number: numbers[0], heard: numbers[1])
        case (2, 25): self = .clusterReport(term: numbers[0], since: numbers[1], ageMilliseconds: numbers[2])
        default: throw MalformedMessage(reason: "\(bytes.count) bytes cannot be decoded")
        }
    }
}

extension ClusterReport {
    /// But for numbers that only count on. What is old is said again, with its age.
    func saysTheSame(as other: ClusterReport) -> Bool {
        guard term == other.term, orders == other.orders, votersReachable == other.votersReachable, splitBrain == other.splitBrain,
            items.count == other.items.count, peers.count == other.peers.count
        else { return false }
        let areFresh = items.allSatisfy { $0.ageMilliseconds <= 1000 }
        return areFresh && zip(items, other.items).allSatisfy { $0.report.saysTheSame(as: $1.report) }
            && zip(peers, other.peers).allSatisfy { peer, before in
                var before = before
                before.lastContactMilliseconds = peer.lastContactMilliseconds
                return peer == before
            }
    }
}
