import AccessRules
import ClusterModel

/// From the daemon to a proxy process. That may be of an older version, so new fields must be optional (decision 0051).
enum ProxyOrder: Sendable, Codable {
    /// The first message of every daemon; answered by `ProxyNews.hello`.
    case attach
    /// With one descriptor for each of `ports`.
    ///
    /// - Parameters:
    ///   - fingerprint: What cannot change in a running process.
    ///   - isSuccessor: It takes the ports of another process, whose clients must not notice a gap.
    case start(fingerprint: String, settings: ProxySettings, ports: [PortType], isSuccessor: Bool)
    /// Once a second: the daemon is not frozen, so its last table still holds.
    case heartbeat
    case configure(ProxySettings)
    case table(RoutingTable)
    case lease(LeaseDeadline)
    case access([NodeName: ServerAccess])
    case role(id: Int, RoleCredentials?)
    case slots(id: Int, SlotGrant?)
    case commits(id: Int, CommitAnswer?)
    case askActivity(id: Int, includesClients: Bool)
    /// Answered with an `activity` that has only `tally`.
    case askTally(id: Int, SessionTally.Question)
    /// Close the ports, and exit after the last session.
    case retire
    /// The daemon is about to stop, and another is expected: keep the ports open for it.
    case awaitDaemon
    /// End every session and exit.
    case stop
}

/// From a proxy process to the daemon.
enum ProxyNews: Sendable, Codable {
    /// With one descriptor for each of `ports`; none if the process has closed them.
    case hello(fingerprint: String?, ports: [PortType])
    case events([ProxyEvent: Int])
    case askRole(id: Int, RoleQuestion)
    case askSlots(id: Int, SlotQuestion)
    case askCommits(id: Int, CommitQuestion)
    case activity(id: Int, ProxyActivity)
}

/// The sessions of a node's proxy at one moment.
package struct ProxyActivity: Sendable, Codable {
    package var active: [PortType: Int] = [:]
    package var sessions: [BackendSessions] = []
    package var clients: [ProxiedClient] = []
    package var epoch: FencingToken = .never
    package var tally: SessionTally?

    mutating func add(_ other: ProxyActivity) {
        active.merge(other.active, uniquingKeysWith: +)
        clients += other.clients
        epoch = max(epoch, other.epoch)
        if let more = other.tally {
            tally = tally ?? SessionTally()
            tally?.add(more)
        }
        for more in other.sessions {
            let index: Int? = sessions.firstIndex { $0.backend == more.backend && $0.portType == more.portType }
            if let index { sessions[index].count += more.count } else { sessions.append(more) }
        }
    }
}
