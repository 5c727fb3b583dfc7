import ClusterModel

/// What `pg_upgrade` forgets of incoming logical replication: before version 17, which subscriptions are enabled, their tables and their
/// positions; and in every version the replication origins of other programs.
///
/// - Source: PostgreSQL manual, pg_dump ("Notes") and `pg_subscription_rel`. `pg_upgrade` preserves the OIDs of tables.
struct ReplicationState: Sendable {
    private struct Subscription: Sendable {
        let database: String
        let name: String
        let isEnabled: Bool
        let position: String?
        /// SQL rows of OID, state and position.
        var tables: [String] = []
    }

    private var subscriptions: [Subscription] = []
    private var origins: [(name: String, position: String?)] = []

    var isEmpty: Bool { subscriptions.isEmpty && origins.isEmpty }

    init() {}

    /// - Parameter sessions: Of the old server, on which nothing is applied any more.
    init(reading sessions: DatabaseSessions, version: PostgresVersion) async throws(BastionError) {
        let batch: String = """
            SELECT datname, subname, subenabled, nullif(remote_lsn, '0/0') FROM pg_subscription s JOIN pg_database d ON d.oid = subdbid
              LEFT JOIN pg_replication_origin_status ON external_id = 'pg_' || s.oid ORDER BY s.oid;
            SELECT roname, nullif(remote_lsn, '0/0') FROM pg_replication_origin LEFT JOIN pg_replication_origin_status ON local_id = roident
              WHERE NOT starts_with(roname, 'pg_') ORDER BY roident
            """
        let tables: [SQLTable] = try await sessions.run(batch, in: nil, purpose: "read the subscriptions")
        origins = tables[1].rows.map { ($0[0] ?? "", $0[1]) }
        guard !version.upgradeKeepsReplicationState else { return }
        for row in tables[0].rows {
            var subscription = Subscription(database: row[0] ?? "", name: row[1] ?? "", isEnabled: row[2] == "t", position: row[3])
            subscription.tables = try await Self.tables(of: subscription, sessions: sessions)
            subscriptions.append(subscription)
        }
    }

    /// - Parameter sessions: Of the new server, which runs no apply workers.
    func restore(sessions: DatabaseSessions) async throws(BastionError) {
        for origin in origins {
            let name: String = ServerWorker.literal(origin.name)
            let advance: String = origin.position.map { "; SELECT pg_replication_origin_advance(\(name), '\($0)')" } ?? ""
            try await sessions.run(
                "SELECT pg_replication_origin_create(\(name))" + advance, in: nil, purpose: "restore a replication origin")
        }
        for subscription in subscriptions {
            let own: String = Self.source(of: subscription)
            var statements: [String] = []
            if !subscription.tables.isEmpty {
                statements.append(
                    """
                    INSERT INTO pg_subscription_rel (srsubid, srrelid, srsubstate, srsublsn) SELECT s.oid, t.* FROM
                      (VALUES \(subscription.tables.joined(separator: ", "))) t, \(own)
                    """)
            }
            if let position = subscription.position {
                statements.append("SELECT pg_replication_origin_advance('pg_' || s.oid, '\(position)') FROM \(own)")
            }
            if subscription.isEnabled { statements.append("ALTER SUBSCRIPTION \(ServerWorker.identifier(subscription.name)) ENABLE") }
            try await sessions.run(
                statements.joined(separator: "; "), in: subscription.database, purpose: "restore subscription \"\(subscription.name)\"")
        }
    }

    /// A table whose copy has begun has a slot and an origin that are named after the subscription's OID, which changes.
    private static func tables(of subscription: Subscription, sessions: DatabaseSessions) async throws(BastionError) -> [String] {
        let question: String = """
            SELECT format('(%s::oid, %L::"char", %L::pg_lsn)', srrelid, srsubstate, srsublsn), srsubstate IN ('i', 'r'), srrelid::regclass
            FROM pg_subscription_rel WHERE srsubid = (SELECT s.oid FROM \(source(of: subscription)))
            """
        let table: SQLTable = try await sessions.run(question, in: subscription.database, purpose: "read a subscription's tables")[0]
        if let copying = table.rows.first(where: { $0[1] != "t" }) {
            throw BastionError(
                .preconditionFailed, "subscription \"\(subscription.name)\" has not finished copying table \(copying[2] ?? "")",
                hint: "wait until pg_subscription_rel shows it as ready")
        }
        return table.column
    }

    private static func source(of subscription: Subscription) -> String {
        """
        pg_subscription s WHERE subname = \(ServerWorker.literal(subscription.name))
          AND subdbid = (SELECT oid FROM pg_database WHERE datname = current_database())
        """
    }
}
