/// What the `hba` commands ask of one node. No answer contains a password.
package enum AccessQuestion: Sendable, Codable, Hashable {
    /// What the replicated state says.
    case cluster
    /// The node's rules in force beside these; nil: beside the cluster's. `asksServer`: PostgreSQL checks them too.
    case compare(AccessText?, asksServer: Bool)
    /// Answers when the node has applied at least this version.
    case apply(version: UInt64)
    case test(LoginQuestion)
    case refusals
}

package enum AccessAnswer: Sendable, Codable, Hashable {
    /// `isEnforced` is false only from 1.2.0.
    case cluster(AccessRulesRecord?, isEnforced: Bool)
    case comparison(RuleComparison)
    case applied
    case test(LoginAnswer)
    case refusals([RefusalCount])
}

/// The records of both files, one line each, without comments and with included files expanded.
package struct RuleLines: Sendable, Codable, Hashable {
    package var hba: [String]
    package var ident: [String]

    package init(hba: [String], ident: [String]) {
        self.hba = hba
        self.ident = ident
    }

    /// The same rules: a line that repeats an earlier one decides nothing.
    package var withoutDuplicates: RuleLines {
        func distinct(_ lines: [String]) -> [String] {
            var seen: Set<String> = []
            return lines.filter { seen.insert($0).inserted }
        }
        return RuleLines(hba: distinct(hba), ident: distinct(ident))
    }
}

package struct RuleComparison: Sendable, Codable, Hashable {
    /// nil if the node has no rules yet, or none that can be read.
    package var present: RuleLines?
    /// nil if there is nothing to compare with.
    package var wanted: RuleLines?
    /// `postgresql.manage_hba`
    package var isManaged: Bool
    package var problem: String?
    /// What the proxies would do differently from a direct connection under `wanted`.
    package var proxyEffects: ProxyEffects?

    package init(present: RuleLines?, wanted: RuleLines?, isManaged: Bool, problem: String? = nil) {
        self.present = present
        self.wanted = wanted
        self.isManaged = isManaged
        self.problem = problem
    }
}

/// Where a set of rules acts differently through a proxy. Each entry names a rule.
package struct ProxyEffects: Sendable, Codable, Hashable {
    /// Its clients can log in only directly.
    package var refusals: [String] = []
    /// TLS passes through for its addresses.
    package var passThrough: [String] = []

    package init() {}
}

package struct LoginQuestion: Sendable, Codable, Hashable {
    package var address: String
    package var hostName: String?
    package var user: String
    /// nil: physical replication.
    package var database: String?
    package var usesTLS: Bool

    package init(address: String, hostName: String?, user: String, database: String?, usesTLS: Bool) {
        self.address = address
        self.hostName = hostName
        self.user = user
        self.database = database
        self.usesTLS = usesTLS
    }
}

package struct LoginAnswer: Sendable, Codable, Hashable {
    /// nil: refused.
    package var method: String?
    /// PostgreSQL's error for a refused client.
    package var refusal: String?
    /// The deciding rule, and its `FILE:LINE`; nil if none matches.
    package var rule: String?
    package var place: String?
    package var serverOffersTLS: Bool
    /// How the proxy treats this client, where that is worth knowing.
    package var proxyNotes: [String]?

    package init(method: String?, refusal: String?, rule: String?, place: String?, serverOffersTLS: Bool) {
        self.method = method
        self.refusal = refusal
        self.rule = rule
        self.place = place
        self.serverOffersTLS = serverOffersTLS
    }
}

/// How often one node's proxy has refused one client since its daemon started.
package struct RefusalCount: Sendable, Codable, Hashable {
    package var address: String
    package var user: String
    package var database: String
    package var reason: String
    /// false only from 1.2.0, which has let the client in.
    package var isEnforced: Bool
    package var count: Int
    /// RFC 3339.
    package var lastAt: String

    package init(address: String, user: String, database: String, reason: String, isEnforced: Bool, count: Int, lastAt: String) {
        self.address = address
        self.user = user
        self.database = database
        self.reason = reason
        self.isEnforced = isEnforced
        self.count = count
        self.lastAt = lastAt
    }
}
