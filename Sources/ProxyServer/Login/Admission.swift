import AccessRules
import ClusterModel

/// PX11: looks up what `ProxyAccess` needs to decide a login.
struct Admission {
    enum Outcome {
        /// `serverRule` is what the server will apply to the proxy's address, if that is known.
        case admitted(rule: AccessRule, serverRule: AccessRule?)
        case refused(String)
        case unknown(ProxyRefusal)
    }

    let access: ProxyAccess
    private let node: NodeName
    private let surroundings: SessionSurroundings
    private let loop: ProxyLoop

    init(access: ServerAccess, node: NodeName, server: Endpoint, surroundings: SessionSurroundings, loop: ProxyLoop) {
        self.access = ProxyAccess(server: access, proxyAddress: surroundings.resolver.sourceAddress(towards: server))
        (self.node, self.surroundings, self.loop) = (node, surroundings, loop)
    }

    /// Calls `then` at once unless a rule depends on role memberships or a host name.
    func decide(_ startup: StartupMessage, from client: IPHost, isEncrypted: Bool, then: @escaping (Outcome) -> Void) {
        let attempt: LoginAttempt = LoginAttempt(
            address: client, isEncrypted: isEncrypted, database: startup.database, user: startup.user,
            isPhysicalReplication: startup.replication == .physical)
        decide(attempt, by: access, then: then)
    }

    private func decide(_ attempt: LoginAttempt, by access: ProxyAccess, then: @escaping (Outcome) -> Void) {
        var (attempt, access): (LoginAttempt, ProxyAccess) = (attempt, access)
        switch access.decideInspected(attempt) {
        // The server refuses by itself. Behind NAT it sees another address than the proxy's, and may not.
        case .admitted(let rule, let serverRule), .refusedByServer(let rule, let serverRule, _):
            then(.admitted(rule: rule, serverRule: serverRule))
        case .refused(let message): then(.refused(message))
        case .needsHostName:
            surroundings.resolver.hostName(of: access.addressAtServer(of: attempt.address), on: loop) { name in
                attempt.hostName = name
                decide(attempt, by: access, then: then)
            }
        case .needsProxyHostName:
            surroundings.resolver.hostName(of: access.proxyAddress ?? attempt.address, on: loop) { name in
                access.proxyHostName = name
                decide(attempt, by: access, then: then)
            }
        case .needsRoleMemberships:
            surroundings.roles.lookUp(RoleQuestion(role: attempt.user, server: node, acceptsReplica: true), on: loop) { credentials in
                guard let credentials else { return then(.unknown(.lookupFailed(of: "role memberships", on: node.rawValue))) }
                attempt.memberOf = credentials.memberOf
                decide(attempt, by: access, then: then)
            }
        }
    }
}
