import ClusterModel
import Host
import Operations

/// What `backup create` asks of the daemon. A Raft election delays these requests instead of failing them.
package struct BackupConnection: Sendable {
    private static let retryInterval: Duration = .milliseconds(100)

    package let connect: @Sendable () throws(BastionError) -> any OperationInvoker
    /// Limit: how long each request is retried.
    var leaderWait: Duration
    package var note: @Sendable (String) -> Void

    package init(
        connect: @escaping @Sendable () throws(BastionError) -> any OperationInvoker, leaderWait: Duration = .seconds(20),
        note: @escaping @Sendable (String) -> Void = { _ in }
    ) {
        (self.connect, self.leaderWait, self.note) = (connect, leaderWait, note)
    }

    package func invoke(_ operation: String, input: JSONValue = .object([]), timeout: Duration = .seconds(10)) async throws(BastionError)
        -> JSONValue
    {
        let call = OperationCall(operation: operation, input: input, requestID: .random("backup-"), forward: false, timeout: timeout)
        return try await connect().invoke(call).get()
    }

    func client() throws(BastionError) -> any ArchiveClient {
        guard let client = try connect() as? any ArchiveClient else {
            throw BastionError(.unavailable, "this connection cannot carry a backup")
        }
        return client
    }

    /// The Raft leader if it is another node; nil if it is this one.
    ///
    /// A follower still names a leader that has just failed. If it relied on that, every node would skip the backup, so the
    /// leader must have been heard since this call began.
    func otherLeader() async throws(BastionError) -> String? {
        var firstAnswer: ContinuousClock.Instant?
        return try await retrying { () async throws(BastionError) -> String? in
            let elapsed = firstAnswer.map { ContinuousClock.now - $0 } ?? .zero
            let status = try await invoke("raft.status")
            firstAnswer = firstAnswer ?? .now
            if status["is_leader"] == .bool(true) { return nil }
            guard let leader = status["leader_id"]?.string, !leader.isEmpty, let silence = status["last_contact_ms"]?.integer,
                Duration.milliseconds(silence) < elapsed || leaderWait < .seconds(1)
            else {
                throw BastionError(
                    .noLeader, "no backup was made: the cluster has no Raft leader", detail: "waited \(DurationValue(leaderWait))",
                    hint: "see `pgbastion status`; `pgbastion backup --stale` backs up this node's local state")
            }
            return leader
        }
    }

    /// - Parameter also: Further errors after which `request` may be repeated.
    func retrying<Value>(
        also: Set<ErrorCode> = [], _ request: () async throws(BastionError) -> Value
    ) async throws(BastionError) -> Value {
        var hasNoted = false
        let last = await Retry(timeout: leaderWait, interval: Self.retryInterval).result { (_) async throws(BastionError) -> Value in
            try await request()
        } while: { result, delay in
            guard let code = result.failure?.code, also.union([.noLeader, .notLeader, .busy, .timeout]).contains(code) else { return false }
            if !hasNoted, delay > .seconds(2) {
                note("waiting up to \(DurationValue(leaderWait)) for a Raft leader")
                hasNoted = true
            }
            return true
        }
        return try last.get()
    }
}
