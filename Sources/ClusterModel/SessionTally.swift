/// What a switchover has done, or would do, to the sessions of the old and the new primary (PX15).
package struct SessionTally: Sendable, Hashable, Codable {
    package enum Question: Sendable, Hashable, Codable {
        case result(switchoverID: String)
        case forecast(target: NodeName?)

        /// How long a proxy may take to answer.
        package var timeout: Duration { if case .forecast = self { SessionTally.forecastTimeout } else { SessionTally.patience } }
    }

    /// Limit: how long an answer waits for sessions that are busy, or on their way.
    package static let patience: Duration = .seconds(2)
    /// Limit: how long a proxy reads sessions for a dry run.
    package static let forecastTimeout: Duration = .seconds(20)

    package var moved: Int = 0
    /// By reason.
    package var ended: [String: Int] = [:]
    /// Before a switchover: busy for as long as the proxy looked. After one: still waiting for the new primary.
    package var undecided: Int = 0
    /// Before a switchover: idle, but the time was over before they had been read. nil if there are none.
    package var unread: Int?

    package init() {}

    package mutating func add(_ other: SessionTally) {
        moved += other.moved
        ended.merge(other.ended, uniquingKeysWith: +)
        undecided += other.undecided
        if let more = other.unread { unread = (unread ?? 0) + more }
    }
}
