import ClusterModel

/// What a switchover does to the sessions, summed over all proxies (PX15).
package struct SessionAccount: Codable, Sendable, Hashable {
    package struct Reason: Codable, Sendable, Hashable {
        package var reason: String
        package var sessions: Int
    }

    /// Limit: a proxy looks at its sessions for up to 2 s.
    private static let timeout: Duration = .seconds(4)

    package var moved: Int
    package var ended: Int
    /// In a dry run: never idle while the proxy looked. Afterwards: still waiting for the new primary.
    package var undecided: Int
    /// Of those that ended, the most frequent first.
    package var reasons: [Reason]
    /// The nodes whose proxies are not included.
    package var unreachable: [NodeName]

    init(asking question: SessionTally.Question, in context: OperationContext) async {
        var tally: SessionTally = SessionTally()
        let view: ClusterView = await context.gateway.view()
        let silent: [NodeName] = view.nodes.filter { $0.state == "unreachable" }.map(\.name)
        unreachable = silent
        let asked: [NodeName] = view.memberNames.filter { !silent.contains($0) }
        for (node, answer) in await context.askAll(asked, .sessionTally(question), limit: Self.timeout) {
            if case .success(.sessionTally(let part)) = answer { tally.add(part) } else { unreachable.append(node) }
        }
        (moved, ended, undecided) = (tally.moved, tally.ended.values.reduce(0, +), tally.undecided)
        reasons = tally.ended.map { Reason(reason: $0.key, sessions: $0.value) }.sorted {
            ($1.sessions, $0.reason) < ($0.sessions, $1.reason)
        }
    }

    /// None if there was no session.
    func lines(isForecast: Bool) -> [String] {
        guard moved + ended + undecided > 0 else { return [] }
        var summary: String = isForecast ? "sessions: \(moved) would move, \(ended) would end" : "sessions: \(moved) moved, \(ended) ended"
        if undecided > 0 {
            summary += isForecast ? ", \(undecided) are busy and must become idle first" : ", \(undecided) still wait for the new primary"
        }
        if !unreachable.isEmpty { summary += " (without the proxy of \(unreachable.map(\.rawValue).joined(separator: ", ")))" }
        return [summary] + reasons.map { "  \($0.sessions): \(VisibleText.line($0.reason))" }
    }
}
