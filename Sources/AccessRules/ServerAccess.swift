import ClusterModel
import Digests

/// Whether a server offers TLS, and with whose certificate.
package enum ServerTLS: String, Sendable, Hashable, Codable { case off, clusterCertificate, customCertificate }

/// The values of a server's `ssl_min_protocol_version`, `ssl_max_protocol_version`, `ssl_ciphers` and `ssl_tls13_ciphers`. Empty: no limit.
package struct TLSLimits: Sendable, Hashable, Codable {
    package var minimumVersion: String
    package var maximumVersion: String
    package var ciphers: String
    package var tls13Ciphers: String

    package init(minimumVersion: String, maximumVersion: String, ciphers: String, tls13Ciphers: String) {
        (self.minimumVersion, self.maximumVersion, self.ciphers, self.tls13Ciphers) = (
            minimumVersion, maximumVersion, ciphers, tls13Ciphers
        )
    }
}

/// How other proxies reach a server from a stand-in address: through the proxy of its node (decision 0072).
package struct TunnelEntrance: Sendable, Hashable, Codable {
    package var port: Int
    /// Safety: whoever has it can claim any client address. It is made anew by each daemon, and never stored.
    package var key: [UInt8]

    package init(port: Int, key: [UInt8]) {
        self.port = port
        self.key = key
    }
}

/// The host rules in force on one server, with includes, `samehost` and `samenet` resolved by that server's node.
package struct ServerAccess: Sendable, Hashable, Codable {
    package var tls: ServerTLS
    /// Without the passwords in their options.
    package let rules: [AccessRule]
    /// A host rule uses `cert`, `clientcert`, `gss` or `hostgssenc`, which only work from end to end.
    package let needsPassThrough: Bool
    /// nil until the server has run, and from older versions.
    package var tlsLimits: TLSLimits?
    /// Set if `needsPassThrough`.
    package var tunnel: TunnelEntrance?
    /// nil if there are none.
    package var slotReaders: [SlotReaders]?
    /// `pin(ofCertificate:)` of the operator's certificate and of the one before, which stays in use if a reload fails. nil for the
    /// node's own certificate, and from older versions.
    package var pins: [String]?

    package init(rules: [AccessRule], tls: ServerTLS) {
        self.tls = tls
        self.rules = rules.filter { $0.scope.kind != .local }.map { rule in
            var rule: AccessRule = rule
            rule.options = rule.options.map { option in
                AuthRedaction.redacted(option) == option ? option : option.prefix { $0 != "=" } + "=" + Redactor.mark
            }
            return rule
        }
        needsPassThrough = self.rules.contains { $0.origin == .operator && $0.needsOwnConnection }
    }

    /// A file without includes, on a machine that has only loopback addresses.
    package init(text: String, tls: ServerTLS) throws(BastionError) {
        self.init(rules: try HBAParser.rules(text: text, path: "pg_hba.conf", context: AuthContext()), tls: tls)
    }

    /// What a direct connection gets under the operator's rules and the service roles' lines. The lines for the proxies do not count.
    package func verdict(for attempt: LoginAttempt) -> AccessVerdict { decision(for: attempt, withProxyRules: false).verdict }

    /// What PostgreSQL decides from the whole file.
    package func serverVerdict(for attempt: LoginAttempt) -> AccessVerdict { decision(for: attempt, withProxyRules: true).verdict }

    /// The rule behind `verdict(for:)`, also if it rejects; nil if no rule matches.
    package func decidingRule(for attempt: LoginAttempt) -> AccessRule? { decision(for: attempt, withProxyRules: false).rule }

    var trustsProxiesOverTLS: Bool { tls != .off && rules.contains(where: \.isTrustOverTLS) }

    /// Identifies the first certificate of a PEM text; nil if it has none.
    package static func pin(ofCertificate pem: String) -> String? {
        let lines: [Substring] = pem.split(whereSeparator: \.isNewline)
        let body: String = lines.drop { !$0.hasPrefix("-----BEGIN CERTIFICATE-----") }.dropFirst().prefix { !$0.hasPrefix("-----") }
            .joined()
        return body.isEmpty ? nil : SHA256.hex(body.filter { !$0.isWhitespace })
    }

    private func decision(for attempt: LoginAttempt, withProxyRules: Bool) -> (verdict: AccessVerdict, rule: AccessRule?) {
        let matcher: RuleMatcher = RuleMatcher(attempt)
        for rule in rules where withProxyRules || rule.origin != .proxy {
            switch matcher.match(rule) {
            case .no: continue
            case .yes: return (rule.method == "reject" ? .refuse(message: attempt.refusal(isExplicit: true)) : .admit(rule), rule)
            case .needsRoleMemberships: return (.needsRoleMemberships, rule)
            case .needsHostName: return (.needsHostName, rule)
            case .unknown:
                return (.refuse(message: "pgbastion cannot evaluate the regular expression in line \(rule.line) of pg_hba.conf"), rule)
            }
        }
        return (.refuse(message: attempt.refusal(isExplicit: false)), nil)
    }

    /// Whether a rule that only works from end to end may decide a login from this address.
    package func needsPassThrough(for client: IPHost) -> Bool {
        guard needsPassThrough else { return false }
        let own: [AccessRule] = rules.filter { $0.origin == .operator && $0.address.matches(client, name: nil) != false }
        return own.indices.contains { position in
            var scope: RuleScope = own[position].scope
            if own[position].needsClientCertificate { scope.kind = .hostssl }
            return own[position].needsOwnConnection
                && !own[..<position].contains { $0.address.matches(client, name: nil) == true && $0.scope.contains(scope) }
        }
    }

    /// For an encrypted session that the proxy cannot read: true only if the server provably grants the proxy's address no more than
    /// `client` would get. The service roles' lines do not count, and GSSAPI encryption counts only if a rule uses GSSAPI.
    ///
    /// - Parameter isExact: It must also provably grant no less.
    package func admitsUninspected(client: IPHost, proxy: IPHost, isExact: Bool = false) -> Bool {
        let transports: [RuleScope.Transport] = rules.contains(where: \.usesGSS) ? [.tls, .gss] : [.tls]
        return transports.allSatisfy { transport in
            let direct: [Applicable] = applicable(to: client, over: transport).filter { $0.rule.origin == .operator }
            let proxied: [Applicable] = applicable(to: proxy, over: transport).filter { $0.rule.origin != .service }
            return ServerAccess.isEntitled(to: proxied, by: direct) && (!isExact || ServerAccess.isEntitled(to: direct, by: proxied))
        }
    }

    /// The loopback address at which the server has the rules of `client`, and provably no wider ones.
    package func standIn(for client: IPHost) -> IPHost? {
        guard needsPassThrough, let standIn = StandInRules(rules: rules).standIn(for: client) else { return nil }
        let isWritten: Bool = rules.contains { $0.origin == .proxy && $0.address == .network(IPNetwork(host: standIn)) }
        return isWritten && admitsUninspected(client: client, proxy: standIn) ? standIn : nil
    }

    private struct Applicable {
        var rule: AccessRule
        /// False if it depends on a host name.
        var isCertain: Bool
    }

    private func applicable(to host: IPHost, over transport: RuleScope.Transport) -> [Applicable] {
        rules.compactMap { rule in
            let matches: Bool? = rule.address.matches(host, name: nil) ?? (rule.address.isLoopback && !host.isLoopback ? false : nil)
            guard rule.scope.kind.includes(transport), matches != false else { return nil }
            var rule: AccessRule = rule
            rule.scope.kind = .host
            return Applicable(rule: rule, isCertain: matches == true)
        }
    }

    /// Whether the client's own rules give it everything that each of `granted` gives, apart from what the rules before that one decide.
    private static func isEntitled(to granted: [Applicable], by own: [Applicable]) -> Bool {
        let (grantedScopes, ownScopes) = (ScopeIndex(granted.map(\.rule.scope)), ScopeIndex(own.map(\.rule.scope)))
        let certain = RuleSet(granted.indices.filter { granted[$0].isCertain })
        // The first granted rule that decides all sessions of each own rule.
        let shadows = own.map { grantedScopes.first(containing: $0.rule.scope, among: certain) ?? granted.count }
        let all = RuleSet(own.indices)
        return granted.indices.allSatisfy { position in
            let rule = granted[position].rule
            guard rule.strength != .reject, grantedScopes.first(containing: rule.scope, among: certain.before(position)) == nil
            else { return true }
            let deciding = ownScopes.first(overlapping: rule.scope, among: all) { index in
                guard shadows[index] >= position else { return false }
                return !rule.demandsAsMuch(as: own[index].rule) || (own[index].isCertain && own[index].rule.scope.contains(rule.scope))
            }
            return deciding.map { rule.demandsAsMuch(as: own[$0].rule) } ?? false
        }
    }
}
