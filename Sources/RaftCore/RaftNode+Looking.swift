/// What can be seen of a server from outside.
extension RaftNode {
    package var role: RaftRole { state == .follower && selfIsLearner ? .learner : state }
    package var lastIndex: LogIndex { log.lastIndex }
    package var lastTerm: Term { log.lastTerm }
    package var firstIndex: LogIndex { log.firstIndex }
    /// The last index known to be durable on this server.
    package var durableIndex: LogIndex { storage.durableIndex }
    /// The latest membership in the log, committed or not (RA10).
    package var membership: Membership { log.membership }
    package var lastMembershipIndex: LogIndex { log.lastMembershipIndex }
    /// RA5: this server leads and an entry of its term is committed. Grants and decisions wait until it is applied as well.
    package var hasCommittedInTerm: Bool { state == .leader && commitIndex >= termStart }
    package var isTransferring: Bool { transfer != nil }
    /// RA18: another voter's disk is ahead of this leader's, and not just for a moment. False in a stall that all disks share.
    package var isDiskBehindVoter: Bool { state == .leader && ticksBehindVoter >= settings.diskLagTicks }

    /// The leader's view of the other members, empty elsewhere.
    package var progress: [ServerID: PeerProgress] {
        var progress: [ServerID: PeerProgress] = [:]
        for peer in peers where peer.isMember {
            progress[peer.id] = PeerProgress(
                matchIndex: peer.match, nextIndex: peer.next, ticksSinceContact: peer.ticksSinceContact,
                hasAnswered: peer.hasAnswered, isLearner: peer.isLearner, isCaughtUp: peer.levelRounds >= 2)
        }
        return progress
    }

    /// On the leader: voters heard within the check-quorum time, itself included if it is one. 0 elsewhere.
    package var votersInContact: Int {
        guard state == .leader else { return 0 }
        var count = selfIsVoter ? 1 : 0
        for peer in peers where peer.isVoter && peer.ticksSinceContact < settings.checkQuorumTicks { count += 1 }
        return count
    }

    /// After how many ticks this server has something to do although nobody says anything: a heartbeat or an election.
    package var ticksUntilDue: Int {
        guard state == .leader else {
            let untilRetry = voteRetryInterval.map { $0 - electionElapsed % $0 } ?? .max
            return max(1, min(electionTimeout - electionElapsed, untilRetry))
        }
        return max(1, min(heartbeatInterval - roundElapsed, isSteady ? heartbeatInterval : settings.heartbeatTicks - heartbeatElapsed))
    }

    /// Ticks from one heartbeat to the next, on the leader.
    var heartbeatInterval: Int { steadyTicks >= settings.calmAfterTicks ? settings.calmHeartbeatTicks : settings.heartbeatTicks }

    /// Everybody has what the leader has, and was heard lately: no message is owed or missed.
    package var isSteady: Bool {
        // A follower cannot know how calm its leader is.
        let lately = (state == .leader ? heartbeatInterval : settings.calmHeartbeatTicks) + 2 * settings.heartbeatTicks
        guard state == .leader else { return leader != nil && ticksSinceLeaderContact <= lately && commitIndex == log.lastIndex }
        return transfer == nil && commitIndex == log.lastIndex
            && peers.allSatisfy { $0.isMember && !$0.hasOutstanding && $0.match == log.lastIndex && $0.ticksSinceContact <= lately }
    }

    /// Entries `from` through `to` as far as they are in the log.
    package func entries(from: LogIndex, to: LogIndex) -> [LogEntry] { log.slice(from: from, through: to) }

    package func term(at index: LogIndex) -> Term? { log.term(at: index) }

    /// Sets the election timeout of this moment and restarts its count. For drivers that steer time exactly.
    package mutating func setElectionTimeout(ticks: Int) {
        electionTimeout = max(1, ticks)
        electionElapsed = 0
    }
}

extension RaftMessage {
    /// Numbers beyond this are refused, so that arithmetic on them never overflows.
    static let largestNumber: UInt64 = 1 << 62

    var isPlausible: Bool {
        let limit = Self.largestNumber
        guard term.rawValue < limit else { return false }
        switch body {
        case .voteRequest(let request): return request.lastIndex.rawValue < limit
        case .append(let request):
            return request.previousIndex.rawValue < limit && request.commitIndex.rawValue < limit
        case .appendResponse(let response):
            return response.matchIndex.rawValue < limit && response.hintIndex.rawValue < limit
        case .snapshot(let chunk): return chunk.index.rawValue < limit
        case .voteResponse, .timeoutNow: return true
        }
    }
}
