import ClusterModel

/// What `pg_hba.conf` is matched against.
package struct LoginAttempt: Sendable, Hashable, Codable {
    package var address: IPHost
    /// By TLS.
    package var isEncrypted: Bool
    package var database: String
    package var user: String
    package var isPhysicalReplication: Bool
    /// The roles that the user is a member of, itself included; nil: not looked up.
    package var memberOf: Set<String>?
    /// The forward-confirmed name of the address; nil: not looked up; empty: it has none.
    package var hostName: String?

    package init(address: IPHost, isEncrypted: Bool, database: String, user: String, isPhysicalReplication: Bool) {
        self.address = address
        self.isEncrypted = isEncrypted
        self.database = database
        self.user = user
        self.isPhysicalReplication = isPhysicalReplication
    }

    /// - Source: PostgreSQL, `ClientAuthentication` in `auth.c`.
    func refusal(isExplicit: Bool) -> String {
        let start: String =
            switch (isExplicit, isPhysicalReplication) {
            case (true, true): "pg_hba.conf rejects replication connection for"
            case (true, false): "pg_hba.conf rejects connection for"
            case (false, true): "no pg_hba.conf entry for replication connection from"
            case (false, false): "no pg_hba.conf entry for"
            }
        let target: String = isPhysicalReplication ? "" : ", database \"\(database)\""
        return "\(start) host \"\(address)\", user \"\(user)\"\(target), \(isEncrypted ? "SSL" : "no") encryption"
    }
}

package enum AccessVerdict: Sendable, Hashable, Codable {
    /// The client must still authenticate by the rule's method.
    case admit(AccessRule)
    /// In PostgreSQL's own words.
    case refuse(message: String)
    /// Ask again with `LoginAttempt.memberOf`.
    case needsRoleMemberships
    /// Ask again with `LoginAttempt.hostName`.
    case needsHostName
}

/// What a server knows of a role.
package struct RoleCredentials: Sendable, Hashable, Codable {
    /// `pg_authid.rolpassword`; nil if the role has none or does not exist.
    package var secret: Secret?
    /// `VALID UNTIL` has passed.
    package var isExpired: Bool
    /// Directly or indirectly, itself included. Being a superuser does not count.
    package var memberOf: Set<String>
    package var isSuperuser: Bool

    package var mayUseReservedSlots: Bool { isSuperuser || memberOf.contains("pg_use_reserved_connections") }

    package init(secret: Secret?, isExpired: Bool, memberOf: Set<String>, isSuperuser: Bool = false) {
        self.isSuperuser = isSuperuser
        self.secret = secret
        self.isExpired = isExpired
        self.memberOf = memberOf
    }

    private enum CodingKeys: CodingKey { case secret, isExpired, memberOf, isSuperuser }

    package init(from decoder: any Decoder) throws {
        let container: KeyedDecodingContainer<CodingKeys> = try decoder.container(keyedBy: CodingKeys.self)
        secret = try container.decodeIfPresent(String.self, forKey: .secret).map { Secret($0) }
        isExpired = try container.decode(Bool.self, forKey: .isExpired)
        memberOf = try container.decode(Set<String>.self, forKey: .memberOf)
        isSuperuser = try container.decodeIfPresent(Bool.self, forKey: .isSuperuser) ?? false
    }

    /// Safety: reveals the secret. Only for other members and the proxy's process.
    package func encode(to encoder: any Encoder) throws {
        var container: KeyedEncodingContainer<CodingKeys> = encoder.container(keyedBy: CodingKeys.self)
        try container.encodeIfPresent(secret?.revealed, forKey: .secret)
        try container.encode(isExpired, forKey: .isExpired)
        try container.encode(memberOf.sorted(), forKey: .memberOf)
        try container.encode(isSuperuser, forKey: .isSuperuser)
    }
}

/// A client that a proxy refused.
package struct AccessRefusal: Sendable, Hashable, Codable {
    package var address: String
    package var user: String
    package var database: String
    /// Whose rules decided.
    package var server: NodeName
    package var reason: String
    /// 1.2.0 decodes it.
    package var isEnforced: Bool = true

    package init(address: String, user: String, database: String, server: NodeName, reason: String) {
        self.address = address
        self.user = user
        self.database = database
        self.server = server
        self.reason = reason
    }
}
