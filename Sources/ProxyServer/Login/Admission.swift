import AccessRules
import ClusterModel

/// PX11: what `pg_hba.conf` asks of a client, by its real address.
struct Admission {
    enum Outcome {
        /// `serverRule` is what the server will apply to the proxy's address, if that is known and matters.
        case admitted(rule: AccessRule, serverRule: AccessRule?)
        case refused(String)
        case unknown(ProxyRefusal)
    }

    let access: ServerAccess
    let node: NodeName
    let server: Endpoint
    let surroundings: SessionSurroundings
    let loop: ProxyLoop

    private var source: IPHost? { surroundings.resolver.sourceAddress(towards: server) }

    /// A client on loopback has this machine's address when it connects to another host directly.
    func addressAtServer(of client: IPHost) -> IPHost {
        client.isLoopback && !server.host.isLoopback ? source ?? client : client
    }

    func admitsUninspected(client: IPHost) -> Bool {
        source.map { access.admitsUninspected(client: addressAtServer(of: client), proxy: $0) } ?? false
    }

    /// Calls `then` at once unless a rule depends on role memberships or a host name.
    func decide(_ startup: StartupMessage, from client: IPHost, isEncrypted: Bool, then: @escaping (Outcome) -> Void) {
        let attempt: LoginAttempt = LoginAttempt(
            address: addressAtServer(of: client), isEncrypted: isEncrypted, database: startup.database, user: startup.user,
            isPhysicalReplication: startup.replication == .physical)
        resolve(attempt, by: access.verdict, then: then) { rule, attempt in
            guard LoginMethod(rule) != .trust, let source else {
                return then(.admitted(rule: rule, serverRule: nil))
            }
            var own: LoginAttempt = attempt
            (own.address, own.hostName) = (source, nil)
            resolve(own, by: access.serverVerdict, then: { _ in then(.admitted(rule: rule, serverRule: nil)) }) { serverRule, _ in
                then(.admitted(rule: rule, serverRule: serverRule))
            }
        }
    }

    private func resolve(
        _ attempt: LoginAttempt, by verdict: @escaping (LoginAttempt) -> AccessVerdict, then reject: @escaping (Outcome) -> Void,
        admit: @escaping (AccessRule, LoginAttempt) -> Void
    ) {
        var attempt: LoginAttempt = attempt
        switch verdict(attempt) {
        case .admit(let rule): admit(rule, attempt)
        case .refuse(let message): reject(.refused(message))
        case .needsHostName:
            surroundings.resolver.hostName(of: attempt.address, on: loop) { name in
                attempt.hostName = name
                resolve(attempt, by: verdict, then: reject, admit: admit)
            }
        case .needsRoleMemberships:
            surroundings.roles.lookUp(RoleQuestion(role: attempt.user, server: node, acceptsReplica: true), on: loop) { credentials in
                guard let credentials else { return reject(.unknown(.lookupFailed(of: "role memberships", on: node.rawValue))) }
                attempt.memberOf = credentials.memberOf
                resolve(attempt, by: verdict, then: reject, admit: admit)
            }
        }
    }
}

/// The authentication methods of `pg_hba.conf`, as far as the proxy tells them apart.
enum LoginMethod: Equatable {
    case trust, scram, md5, password
    /// PostgreSQL asks the client and lets another system decide: LDAP, PAM, RADIUS, GSSAPI, OAuth.
    case delegated
    /// It depends on the client's own TCP or TLS connection, which ends at the proxy.
    case impossible

    init(_ rule: AccessRule) {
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

    var checksRolePassword: Bool { self == .scram || self == .md5 || self == .password }
}
