import ClusterModel

/// DE8: finds servers that are writable without the current fencing token, and tells them from reports that are out of date.
///
/// A replaced primary's last report says that it is writable, and so does the first one of a daemon that was stalled, which has not heard
/// from its guard yet. Any such report is reason enough to fence the token and to assign nobody. The alarm, which also stops all routing,
/// needs evidence that is newer than the token's end.
struct SecondWriterWatch: Sendable {
    /// Limit: a node that keeps saying so for this long is believed. Delayed reports arrive together, and a guard answers sooner.
    private static let confirmationTime: Duration = .seconds(1)

    private var claims: [NodeName: (since: ClockStamp, isConfirmed: Bool)] = [:]

    /// D29: nobody may be assigned.
    var isSuspected: Bool { !claims.isEmpty }

    mutating func evaluate(context: PolicyContext, decision: inout PolicyDecision) {
        let earlier: [NodeName: (since: ClockStamp, isConfirmed: Bool)] = exchange(&claims, with: [:])
        let state: ClusterState = context.state
        if Self.hasRivals(context: context) { decision.splitBrain = true }
        // D68: a server that may run without a lease is left alone until somebody says which one counts.
        for (name, timed) in context.reports where context.isFresh(timed) && !state.mayRunUnleased(name) {
            guard let status = timed.report.guardStatus else { continue }
            if Self.isStranger(status: status, on: name, state: state) {
                // Its agent has the same facts and fences by itself (AG1).
                decision.splitBrain = true
                continue
            }
            guard status.mayBeWritable, status.postmasterPID != nil, timed.report.facts?.server?.isInRecovery == false,
                let token = status.token, token != state.primary?.token || name != state.primary?.node
            else { continue }
            decision.orders[name] = .fence(token, reason: "DE8: writable without the current fencing token")
            let since: ClockStamp = earlier[name]?.since ?? timed.at
            // No delay explains a token that was never the node's.
            let isConfirmed: Bool =
                token >= state.lastToken || timed.report.isSecondWriter == true || earlier[name]?.isConfirmed == true
                || timed.at.since(since) >= Self.confirmationTime
            claims[name] = (since, isConfirmed)
            if isConfirmed { decision.splitBrain = true }
        }
    }

    /// D68: two servers claim to be the restored cluster's primary.
    private static func hasRivals(context: PolicyContext) -> Bool {
        guard context.state.barrier != nil else { return false }
        let writable: Int = context.state.dataNodes.count { (node: NodeRecord) -> Bool in
            guard let server = context.fresh(node.name)?.facts?.server else { return false }
            return !server.isInRecovery && server.systemIdentifier == context.state.systemIdentifier
        }
        return writable > 1
    }

    /// AS4: a server of this cluster's data runs writable that no guard started or adopted.
    private static func isStranger(status: GuardStatus, on name: NodeName, state: ClusterState) -> Bool {
        guard state.lastToken > .never || state.isStandby else { return false }
        // Adopted before the first token, which then went elsewhere.
        if status.state == .primary, status.token == nil { return state.primary?.node != name }
        guard status.postmasterPID == nil, let stranger = status.stranger, stranger.mayBeWritable else { return false }
        return stranger.systemIdentifier == nil || stranger.systemIdentifier == state.systemIdentifier
    }
}

extension AgentContext {
    /// DE8: this node knows of a later fencing token, and its own server is writable nevertheless.
    ///
    /// Either its lease still lasts by its own clock (AS1), or the server has answered a check that began after the deadline (AS2). What
    /// was seen before a deadline that has passed says nothing: the guard has suspended the server since.
    var isSecondWriter: Bool {
        guard let status = guardStatus, status.state == .primary || status.state == .stopping, status.mayBeWritable, !status.isSuspended,
            let token = status.token, token < state.lastToken, server?.isInRecovery == false
        else { return false }
        guard let deadline = status.deadline else { return true }
        func isLate(_ instant: ClockStamp) -> Bool { instant.raw >= deadline.raw || instant.wasSuspended(since: deadline) }
        return !isLate(now) || (facts?.begunAt.map(isLate) ?? false)
    }
}
