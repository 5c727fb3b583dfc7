import ClusterModel

/// The questions of a demoted, or nearly demoted, cluster's node to the cluster that it is to follow.
struct UpstreamProbe: Sendable {
    private(set) var answer: UpstreamIdentity?
    private(set) var error: String?
    private var askedAt: ClockStamp?

    /// An answer counts only for the demotion that asked.
    mutating func observe(_ c: AgentContext) {
        if c.state.operation?.kind != .standbyDemote { (answer, error) = (nil, nil) }
    }

    /// - Returns: nil if the last question is more recent than `interval`.
    mutating func ask(upstream: StandbyUpstream, creatingSlot slot: String?, interval: Duration, now: ClockStamp) -> AgentStep? {
        guard let endpoint = upstream.endpoint, askedAt.map({ now.since($0) >= interval }) ?? true else { return nil }
        askedAt = now
        return .act(.identifyUpstream(endpoint, creatingSlot: slot))
    }

    mutating func record(outcome: PostgresOutcome) {
        if case .identified(let identity) = outcome { (answer, error) = (identity, nil) }
        if case .failed(let failure) = outcome { error = failure.detail ?? failure.message }
    }
}

extension NodeAgent {
    /// On the stopped primary of a demotion: finds the end of its WAL, and asks whether the other cluster has it. nil elsewhere.
    mutating func confirmDemotion(_ c: AgentContext) -> [AgentStep]? {
        guard let operation = c.state.operation, operation.kind == .standbyDemote, operation.phase == .stop, operation.from == c.me,
            let upstream = operation.demotion?.upstream, c.isStopped
        else { return nil }
        guard memory.stopped != nil else { return memory.retryAt == nil ? [.act(.inspectStopped), .watchClosely] : [.watchClosely] }
        guard memory.backgroundJob == nil else { return [.watchClosely] }
        let question: AgentStep? = memory.upstream.ask(upstream: upstream, creatingSlot: nil, interval: .milliseconds(100), now: c.now)
        return [question, .watchClosely].compactMap { $0 }
    }
}
