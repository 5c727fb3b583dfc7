import ClusterModel

/// Collects what `UpstreamActivity` judges, on a running node of a standby cluster.
package struct UpstreamInquiry: Sendable {
    /// Limit: a proxy without a primary holds a new session for 5 s before it refuses it.
    private static let timeout: Duration = .seconds(12)

    private let postgres: PostgresServer

    package init(server: PostgresServer) { postgres = server }

    package func answer(of endpoint: PostgresEndpoint) async -> UpstreamAnswer {
        let input: PostgresSettingsInput = postgres.worker.server.input
        let session: SQLSession = SourceServer(endpoint: endpoint, input: input).session(user: input.replicationUser, replication: true)
        let answer: UpstreamAnswer
        do throws(SQLFailure) {
            answer = try await isInRecovery(session: session) ? .standby : .writable
        } catch {
            // 57P03: cannot_connect_now.
            let isRefused: Bool = error.login?.state == "57P03" || error.isPortClosed
            answer = isRefused ? .notServing : .unknown(ConnectionText.explained(error.message, of: endpoint))
        }
        await session.close()
        return answer
    }

    private func isInRecovery(session: SQLSession) async throws(SQLFailure) -> Bool {
        do {
            return try await session.run("SHOW in_hot_standby", within: Self.timeout).first?.value == "on"
        } catch {
            // 42704: the setting is new in version 14.
            guard error.state == "42704" else { throw error }
            return try await session.run("SHOW transaction_read_only", within: Self.timeout).first?.value == "on"
        }
    }

    package func endsWithShutdown() async throws(BastionError) -> Bool {
        guard let server = await postgres.facts().server, server.isInRecovery else {
            throw BastionError(.unavailable, "this node's server does not run as a standby", hint: "see `pgbastion status`")
        }
        let end: LSN = max(server.receivedLSN ?? .zero, server.replayedLSN ?? .zero)
        return try await postgres.worker.inspector.isShutdownCheckpoint(endingAt: WALPosition(timeline: server.timeline, lsn: end))
    }
}
