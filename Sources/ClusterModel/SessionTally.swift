/// What a switchover has done, or would do, to the sessions of the old and the new primary (PX15).
package struct SessionTally: Sendable, Hashable, Codable {
    package enum Question: Sendable, Hashable, Codable {
        case result(switchoverID: String)
        case forecast(target: NodeName?)
    }

    package var moved: Int = 0
    /// By reason.
    package var ended: [String: Int] = [:]
    /// Before a switchover: busy for as long as the proxy looked. After one: still waiting for the new primary.
    package var undecided: Int = 0

    package init() {}

    package mutating func add(_ other: SessionTally) {
        moved += other.moved
        ended.merge(other.ended, uniquingKeysWith: +)
        undecided += other.undecided
    }
}
