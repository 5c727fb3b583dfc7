import ClusterModel
import Host

/// Makes the subscriptions of a synchronous primary wait for its replicas.
///
/// With PostgreSQL's default, `synchronous_commit = off`, an apply worker confirms what is flushed locally. After a failover, the publisher
/// then skips what the new primary lacks. Every other spelling, such as `local` or `false`, is the operator's choice and stays.
///
/// - Source: `get_flush_position` in PostgreSQL's `worker.c`, and `CreateDecodingContext` in `logical.c`.
package final class SubscriptionKeeper: Sendable {
    package enum Event: Sendable {
        case raised(subscription: String, database: String)
        case failed(BastionError)
    }

    /// Limit: facts may be read many times a second.
    private static let interval: Duration = .milliseconds(900)
    /// Limit: between two rounds while they fail, because each failure is logged.
    private static let retryInterval: Duration = .seconds(10)
    private static let timeout: Duration = .seconds(5)
    private static let source: String = "pg_subscription JOIN pg_database d ON d.oid = subdbid WHERE subsynccommit = 'off'"

    private let input: PostgresSettingsInput
    private let session: SQLSession
    private let onEvent: @Sendable (Event) -> Void
    private let rounds: BackgroundCheck = BackgroundCheck()
    private let hasFailed: LiveValue<Bool> = LiveValue(false)

    package init(input: PostgresSettingsInput, onEvent: @escaping @Sendable (Event) -> Void) {
        self.input = input
        self.onEvent = onEvent
        // A database name that is invalid in UTF-8 must not hide the others.
        session = SQLSession(label: "subscriptions") {
            DatabaseSessions(parameters: LocalConnection.parameters(input, timeout: SubscriptionKeeper.timeout)).withoutConversion
                .parameters
        }
    }

    /// Returns at once.
    package func startIfDue(facts: PostgresFacts) {
        guard let server = facts.server, !server.isInRecovery, !server.synchronousStandbyNames.isEmpty else { return }
        rounds.startIfDue(interval: hasFailed.value ? Self.retryInterval : Self.interval) { [self] in
            hasFailed.value = false
            await reportingFailure { () async throws(BastionError) in try await self.raiseAll() }
        }
    }

    private func raiseAll() async throws(BastionError) {
        // The file of `pg_subscription` is empty until the first subscription, so other clusters spend no connection on this. It has
        // another name after VACUUM FULL. A server without our settings file is not adopted yet.
        guard FileStatus(of: input.dataDirectory + "/global/6100")?.size != 0, Files.exists(input.settingsFile) else { return }
        let databases: SQLTable = try await session.query("SELECT DISTINCT datname FROM \(Self.source)", purpose: "list the subscriptions")
        for database in databases.column {
            await reportingFailure { () async throws(BastionError) in try await self.raise(in: database) }
        }
    }

    /// Our own sessions commit locally, so this does not wait for a replica. A running apply worker takes the value without a restart.
    private func raise(in database: String) async throws(BastionError) {
        let sessions: DatabaseSessions = DatabaseSessions(parameters: LocalConnection.parameters(input, timeout: Self.timeout))
        let question: String = "SELECT subname FROM \(Self.source) AND datname = current_database()"
        let tables: [SQLTable] = try await sessions.run(question, in: database, purpose: "list the subscriptions", within: Self.timeout)
        for name in tables.first?.column ?? [] {
            await reportingFailure { () async throws(BastionError) in
                try await sessions.run(
                    "ALTER SUBSCRIPTION \(ServerWorker.identifier(name)) SET (synchronous_commit = on)", in: database,
                    purpose: "set synchronous_commit for subscription \"\(name)\"", within: Self.timeout)
                self.onEvent(.raised(subscription: name, database: database))
            }
        }
    }

    private func reportingFailure(of work: () async throws(BastionError) -> Void) async {
        do { try await work() } catch {
            hasFailed.value = true
            onEvent(.failed(error))
        }
    }
}
