import ClusterModel

/// D31: when the sessions that block a replica's replay are ended, because others wait for it.
enum ReplayDemand {
    static func isDue(memory: AgentMemory, _ c: AgentContext) -> Bool {
        guard memory.retryAt == nil, memory.freeReplayAt.map({ c.now.raw >= $0.raw }) ?? true else { return false }
        guard c.server?.receiver?.status == "streaming" else { return commitsWait(notStreamingSince: memory.notStreamingSince, c) }
        // SW7: the switchover waits for this replay, and its promotion would end those sessions anyway.
        return c.state.operation?.kind == .switchover && c.state.operation?.to == c.me && memory.replay.bytesPerSecond == 0
    }

    /// After a failover: PostgreSQL connects to the new primary only when everything it has is replayed, and until this replica streams
    /// no commit is acknowledged there.
    private static func commitsWait(notStreamingSince: ClockStamp?, _ c: AgentContext) -> Bool {
        guard let since = notStreamingSince, c.now.since(since) >= .milliseconds(100), let rule = c.state.synchronous.current,
            rule.members.contains(where: { $0.node == c.me }), c.state.operation == nil || c.state.operation?.phase == .settle
        else { return false }
        return rule.members.filter { c.report(of: $0.node)?.isStreaming == true }.count < rule.required
    }
}
