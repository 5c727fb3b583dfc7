/// The operator's part of `pg_hba.conf` and `pg_ident.conf`.
///
/// Safety: options can contain passwords, so it is never printed.
package struct AccessText: Sendable, Codable, Hashable, CustomStringConvertible {
    /// Limit: of both files together.
    package static let maximumBytes: Int = 128 << 10

    package var hba: String
    /// nil: the file stays as it is.
    package var ident: String?

    package init(hba: String, ident: String?) {
        self.hba = hba
        self.ident = ident
    }

    package var byteCount: Int { hba.utf8.count + (ident?.utf8.count ?? 0) }
    package var description: String { "AccessText(hidden)" }
}

/// The cluster's access rules in the replicated state.
package struct AccessRulesRecord: Sendable, Codable, Hashable {
    /// nil after `hba unset`: each node keeps its own files.
    package var text: AccessText?
    package var version: UInt64
    /// Milliseconds of the proposer's wall clock; display only (D9).
    package var updatedAt: Int64
    package var updatedBy: String

    package init(text: AccessText?, version: UInt64, updatedAt: Int64, updatedBy: String) {
        self.text = text
        self.version = version
        self.updatedAt = updatedAt
        self.updatedBy = updatedBy
    }
}

/// What a node reports of the access rules in force on its server.
package struct AccessFacts: Sendable, Codable, Hashable {
    /// Of everything that a proxy needs to know; nil if the rules cannot be read.
    package var digest: String?
    /// Of the operator's rules alone, which should be the same on every node.
    package var rulesDigest: String?
    /// Of those rules without duplicate lines; nil from 1.2.0.
    package var distinctRulesDigest: String?
    /// Of the cluster's rules that those in force came from; nil if there is none, and from 1.2.0.
    package var version: UInt64?
    /// Why the files, or the cluster's rules, are not in force.
    package var problem: String?

    package init(digest: String? = nil, rulesDigest: String? = nil, problem: String? = nil) {
        self.digest = digest
        self.rulesDigest = rulesDigest
        self.problem = problem
    }

    /// Duplicate lines do not count. With 1.2.0, which reports only `rulesDigest`, its own do, unless the other server has them too.
    package func hasOtherRules(than other: AccessFacts) -> Bool {
        guard let own = rulesDigest, let theirs = other.rulesDigest, own != theirs else { return false }
        return distinctRulesDigest ?? own != other.distinctRulesDigest ?? theirs
    }

    /// Whether two servers have different rules that will not become equal by loading this version of the cluster's.
    package func differs(from other: AccessFacts, underVersion current: UInt64) -> Bool {
        hasOtherRules(than: other) && [self, other].allSatisfy { $0.version ?? current == current || $0.problem != nil }
    }
}

/// What `doctor` learns of a node's access rules.
package struct AccessDiagnosis: Sendable, Codable, Hashable {
    /// These two never change; 1.2.0 decodes them.
    package var isEnforced: Bool = true
    package var passwordlessRules: [String] = []
    /// The nodes whose rules differ from this one's.
    package var differingNodes: [NodeName] = []
    package var problem: String?
    package var proxyEffects: ProxyEffects?

    package init() {}
}
