/// The authentication methods of `pg_hba.conf`, as far as the proxy tells them apart.
package enum LoginMethod: Equatable {
    case trust, scram, md5, password
    /// PostgreSQL asks the client and lets another system decide: LDAP, PAM, RADIUS, GSSAPI, OAuth.
    case delegated
    /// It depends on the client's own TCP or TLS connection, which ends at the proxy.
    case impossible

    package init(_ rule: AccessRule) {
        switch rule.method {
        case _ where rule.needsClientCertificate: self = .impossible
        case "trust": self = .trust
        case "scram-sha-256": self = .scram
        case "md5": self = .md5
        case "password": self = .password
        case "ident", "peer": self = .impossible
        default: self = .delegated
        }
    }

    package var checksRolePassword: Bool { self == .scram || self == .md5 || self == .password }

    package static func unsupported(method: String) -> String {
        "cannot use authentication method \"\(method)\" of pg_hba.conf for this client through the proxy"
    }
}

extension AccessRule {
    /// Whether a client of this rule has authenticated when the server has admitted the proxy by `serverRule`.
    package func isSatisfied(through serverRule: AccessRule) -> Bool {
        let used: LoginMethod = serverRule.isCertifiedTrust ? .trust : LoginMethod(serverRule)
        return LoginMethod(self) == .trust ? used == .trust : isSatisfied(by: used, serverRule: serverRule)
    }

    /// The same for the method that the server has actually used, whose rule may be unknown.
    package func isSatisfied(by used: LoginMethod, serverRule: AccessRule?) -> Bool {
        switch used {
        case .impossible: false
        case _ where LoginMethod(self) == .trust: true
        case .trust, .scram, .md5: LoginMethod(self).checksRolePassword
        case .password, .delegated: serverRule?.method == method && serverRule?.options == options
        }
    }
}
