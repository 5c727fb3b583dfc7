/// One record of `pg_hba.conf`.
package struct AccessRule: Sendable, Hashable, Codable, CustomStringConvertible {
    package enum Origin: String, Sendable, Codable {
        case `operator`
        /// pgbastion's lines for the superuser and the service roles.
        case service
        /// See `ProxyRules`.
        case proxy
    }

    /// What a client must bring, the least first.
    enum Strength: Int, Comparable, CaseIterable {
        case trust, md5, scram
        /// Another system or a client certificate. Two of these cannot be compared.
        case external
        case reject

        static func < (left: Strength, right: Strength) -> Bool { left.rawValue < right.rawValue }
    }

    /// The file that contains the rule; it may be an included one.
    package var path: String
    package var line: Int
    package var origin: Origin
    var scope: RuleScope
    var address: RuleAddress
    /// As in the file: `trust`, `scram-sha-256`, `md5`, `ldap` and so on.
    package var method: String
    /// Each is `name=value`.
    package var options: [String]

    package var needsClientCertificate: Bool { method == "cert" || options.contains { $0.hasPrefix("clientcert=") } }

    var usesGSS: Bool { method == "gss" || scope.kind == .hostgssenc }

    /// Client certificates and GSSAPI work only from end to end.
    var needsOwnConnection: Bool { needsClientCertificate || usesGSS }

    /// A copy of a `trust` rule that admits only whoever shows a node's certificate.
    package var isCertifiedTrust: Bool { origin == .proxy && method == "trust" && options == [ProxyTrust.option] }

    /// A copy of a `trust` rule that the proxy can use only over TLS, also for a client without it.
    package var isTrustOverTLS: Bool {
        isCertifiedTrust || (origin == .proxy && strength == .trust && scope.kind == .hostssl)
    }

    var strength: Strength { method != "reject" && needsClientCertificate ? .external : strengthOfMethod }

    private var strengthOfMethod: Strength {
        switch method {
        case "trust": .trust
        case "password", "md5": .md5
        case "scram-sha-256": .scram
        case "reject": .reject
        default: .external
        }
    }

    /// Whether every client that passes this rule's authentication would pass that of `other`.
    func demandsAsMuch(as other: AccessRule) -> Bool {
        guard strength != .reject, other.strength != .trust else { return true }
        if other.strength < .external { return (other.strength ... .scram).contains(strengthOfMethod) }
        return method == other.method && options == other.options && method != "ident"
    }

    func moved(to address: RuleAddress) -> AccessRule {
        var copy = self
        copy.address = address
        return copy
    }

    /// The line for `pg_hba.conf`, with any passwords in its options.
    package var written: String {
        let names: [String] = [scope.databases, scope.users].map { $0.map(\.written).joined(separator: ",") }
        let options: [String] = options.map { AuthFile.Token(text: $0, isQuoted: false).written }
        return ([scope.kind.rawValue] + names + (scope.kind == .local ? [] : [address.written]) + [method] + options).joined(separator: " ")
    }

    /// Without passwords.
    package var description: String { AuthRedaction.redacted(written) }
}
