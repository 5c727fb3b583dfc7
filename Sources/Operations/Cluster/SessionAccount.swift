import ClusterModel

/// What a switchover does to the sessions, summed over all proxies (PX15).
package struct SessionAccount: Codable, Sendable, Hashable {
    package struct Reason: Codable, Sendable, Hashable {
        package var reason: String
        package var sessions: Int
    }

    enum Occasion { case forecast, success, failure }

    /// Limit: for the way to a proxy and back.
    private static let margin: Duration = .seconds(2)

    package var moved: Int
    package var ended: Int
    /// In a dry run: never idle while the proxy looked. Afterwards: still waiting for the new primary.
    package var undecided: Int
    /// In a dry run: idle, but not read in time. Absent if there are none.
    package var unread: Int?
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
        for (node, answer) in await context.askAll(asked, .sessionTally(question), limit: question.timeout + Self.margin) {
            if case .success(.sessionTally(let part)) = answer { tally.add(part) } else { unreachable.append(node) }
        }
        (moved, ended, undecided, unread) = (tally.moved, tally.ended.values.reduce(0, +), tally.undecided, tally.unread)
        reasons = tally.ended.map { Reason(reason: $0.key, sessions: $0.value) }.sorted {
            ($1.sessions, $0.reason) < ($0.sessions, $1.reason)
        }
    }

    /// None if there was no session.
    func lines(for occasion: Occasion) -> [String] {
        guard moved + ended + undecided > 0 || unread != nil else { return [] }
        let words: (moved: String, ended: String, undecided: String) =
            switch occasion {
            case .forecast: ("would move", "would end", "are busy and must become idle first")
            case .success: ("moved", "ended", "still wait for the new primary")
            case .failure: ("moved to a new server process", "ended", "still wait for one")
            }
        var summary: String = "sessions: \(moved) \(words.moved), \(ended) \(words.ended)"
        if undecided > 0 { summary += ", \(undecided) \(words.undecided)" }
        if let unread { summary += ", \(unread) are idle but were not read in time" }
        if !unreachable.isEmpty { summary += " (without the proxy of \(unreachable.map(\.rawValue).joined(separator: ", ")))" }
        return [summary] + reasons.map { "  \($0.sessions): \(VisibleText.line($0.reason))" }
    }
}
