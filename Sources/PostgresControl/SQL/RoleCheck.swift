/// AG23: detects changes to the service roles on a primary. Every change is a transaction, so an idle server is rarely queried.
struct RoleCheck: Sendable {
    /// Limit: between two checks while transactions complete.
    private static let interval: Duration = .seconds(5)
    /// Limit: between two checks otherwise. A transaction that completes after a newer one leaves the counter unchanged.
    private static let idleInterval: Duration = .seconds(60)

    /// nil if none are known.
    private(set) var problems: [String]?
    private var checkedAt: ContinuousClock.Instant?
    private var transactions: UInt64?

    /// Whether a check is due. The first one waits for an interval, since every new primary sets up its roles anyway.
    mutating func begin(transactions: UInt64?, now: ContinuousClock.Instant) -> Bool {
        guard let checkedAt else {
            self.checkedAt = now
            return false
        }
        let interval: Duration = transactions == self.transactions ? RoleCheck.idleInterval : RoleCheck.interval
        guard problems != nil || now - checkedAt >= interval else { return false }
        self.checkedAt = now
        self.transactions = transactions
        return true
    }

    /// Verifiers are compared by the caller, so that no statement contains one.
    static func query(input: PostgresSettingsInput) -> String {
        """
        SELECT rolname, rolpassword, rolconnlimit < 0 AND coalesce(rolvaliduntil, 'infinity') = 'infinity' FROM pg_authid
        WHERE rolname IN (\(ServerWorker.literal(input.replicationUser)), \(ServerWorker.literal(input.rewindUser)));
        \(ServiceRights.question(replicationUser: input.replicationUser, rewindUser: input.rewindUser))
        """
    }

    /// - Parameter tables: The result of `query`.
    mutating func finish(tables: [SQLTable], secrets: PostgresSecrets, input: PostgresSettingsInput) {
        var found: [String] = []
        for (name, verifier) in [(input.replicationUser, secrets.replicationVerifier), (input.rewindUser, secrets.rewindVerifier)] {
            guard let row = tables.first?.rows.first(where: { $0[0] == name }) else {
                found.append("role \"\(name)\" does not exist")
                continue
            }
            if row[1] != verifier { found.append("role \"\(name)\" has a different password") }
            if row[2] != "t" { found.append("role \"\(name)\" has a connection limit or an expiry date") }
        }
        found += tables.last?.rows.compactMap { $0[0] } ?? []
        problems = found.isEmpty ? nil : found
    }
}
