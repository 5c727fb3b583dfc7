import ClusterModel

/// PX11: the one decision on a login to one server through one proxy. The proxy acts on it; `hba test`, `hba set` and `doctor` show it.
package struct ProxyAccess {
    package enum Decision: Equatable {
        /// `serverRule` is what the server will apply to the proxy's address, if that is known.
        case admitted(rule: AccessRule, serverRule: AccessRule?)
        /// The proxy admits the client, but the server will not admit the proxy in a way that serves it.
        case refusedByServer(rule: AccessRule, serverRule: AccessRule?, message: String)
        case refused(String)
        /// Ask again with `LoginAttempt.memberOf`, `LoginAttempt.hostName` or `proxyHostName`.
        case needsRoleMemberships, needsHostName, needsProxyHostName
    }

    /// How a session that the proxy cannot read reaches the server.
    package enum Path: Equatable {
        /// From this address of the proxy.
        case direct(from: IPHost)
        /// Through the proxy of the server's node, and from this stand-in address.
        case tunnel(TunnelEntrance, from: IPHost)
    }

    package let server: ServerAccess
    /// From which the proxy connects to the server; nil if there is no route.
    package let proxyAddress: IPHost?
    /// As `LoginAttempt.hostName`.
    package var proxyHostName: String?

    package init(server: ServerAccess, proxyAddress: IPHost?) {
        self.server = server
        self.proxyAddress = proxyAddress
    }

    /// A client on loopback has this machine's address when it connects to a server's address directly.
    package func addressAtServer(of client: IPHost) -> IPHost {
        client.isLoopback && proxyAddress?.isLoopback == false ? proxyAddress ?? client : client
    }

    /// Whether the client's encryption is left to the server. Only its address is known when that is decided.
    package func passesThrough(client: IPHost, mode: ProxyTLSMode) -> Bool {
        mode == .passthrough || (mode == .auto && server.needsPassThrough(for: addressAtServer(of: client)))
    }

    /// nil if every path would give the client more than its own rules do.
    package func uninspectedPath(of client: IPHost) -> Path? {
        guard let proxyAddress else { return nil }
        let client: IPHost = addressAtServer(of: client)
        if let tunnel = server.tunnel, !server.admitsUninspected(client: client, proxy: proxyAddress, isExact: true),
            let standIn = server.standIn(for: client)
        {
            return .tunnel(tunnel, from: standIn)
        }
        return server.admitsUninspected(client: client, proxy: proxyAddress) ? .direct(from: proxyAddress) : nil
    }

    package static func uninspectedRefusal(of client: IPHost) -> String {
        "cannot apply pg_hba.conf to host \"\(client)\" while TLS passes through the proxy"
    }

    /// For a session that the proxy reads.
    package func decideInspected(_ attempt: LoginAttempt) -> Decision {
        decide(attempt) { rule, attempt in
            guard LoginMethod(rule) != .impossible else { return .refused(LoginMethod.unsupported(method: rule.method)) }
            guard let proxyAddress else { return .admitted(rule: rule, serverRule: nil) }
            if !attempt.isEncrypted, server.trustsProxiesOverTLS {
                var encrypted: LoginAttempt = attempt
                encrypted.isEncrypted = true
                let decision: Decision = askServer(encrypted, from: proxyAddress, rule: rule) {
                    $0.isTrustOverTLS && rule.isSatisfied(through: $0)
                }
                guard case .refusedByServer = decision else { return decision }
            }
            let decision: Decision = askServer(attempt, from: proxyAddress, rule: rule, accepts: rule.isSatisfied)
            guard LoginMethod(rule) == .trust, case .refusedByServer(_, let serverRule, _) = decision else { return decision }
            return .refusedByServer(rule: rule, serverRule: serverRule, message: ProxyTrust.refusal)
        }
    }

    /// The whole way of a client: the proxy takes its steps one by one, as it learns who the client is.
    package func decide(_ attempt: LoginAttempt, mode: ProxyTLSMode) -> Decision {
        guard attempt.isEncrypted, passesThrough(client: attempt.address, mode: mode) else { return decideInspected(attempt) }
        return decide(attempt) { rule, attempt in
            switch uninspectedPath(of: attempt.address) {
            case nil: .refused(Self.uninspectedRefusal(of: attempt.address))
            case .direct(let source), .tunnel(_, let source):
                askServer(attempt, from: source, rule: rule) { $0.method != "ident" && rule.demandsAsMuch(as: $0) }
            }
        }
    }

    private func decide(_ attempt: LoginAttempt, ifAdmitted: (AccessRule, LoginAttempt) -> Decision) -> Decision {
        var attempt: LoginAttempt = attempt
        attempt.address = addressAtServer(of: attempt.address)
        switch server.verdict(for: attempt) {
        case .admit(let rule): return ifAdmitted(rule, attempt)
        case .refuse(let message): return .refused(message)
        case .needsRoleMemberships: return .needsRoleMemberships
        case .needsHostName: return .needsHostName
        }
    }

    private func askServer(_ attempt: LoginAttempt, from source: IPHost, rule: AccessRule, accepts: (AccessRule) -> Bool) -> Decision {
        var own: LoginAttempt = attempt
        (own.address, own.hostName) = (source, proxyHostName)
        switch server.serverVerdict(for: own) {
        case .admit(let serverRule) where accepts(serverRule): return .admitted(rule: rule, serverRule: serverRule)
        case .admit(let serverRule):
            return .refusedByServer(rule: rule, serverRule: serverRule, message: LoginMethod.unsupported(method: rule.method))
        case .refuse(let message): return .refusedByServer(rule: rule, serverRule: nil, message: message)
        case .needsRoleMemberships: return .needsRoleMemberships
        case .needsHostName: return .needsProxyHostName
        }
    }
}
