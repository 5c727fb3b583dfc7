import AccessRules
import ClusterModel
import ConfigFiles
import FailoverCore
import NodeCore
import PostgresControl

/// Answers what the `hba` commands and `doctor` ask of this node. Everything here can leave through the API, so nothing has a password.
struct AccessDesk: Sendable {
    let driver: NodeDriver
    let directory: AccessDirectory
    let server: ServerAccessControl?

    func answer(_ question: AccessQuestion) async throws(BastionError) -> AccessAnswer {
        switch question {
        case .cluster:
            let update: AccessUpdate = await driver.look { $0.accessUpdate }
            var record: AccessRulesRecord? = update.rules
            record?.text = update.rules?.text?.redacted
            return .cluster(record, isEnforced: true)
        case .compare(let text?, let asksServer): return .comparison(try await preview(text, asksServer: asksServer))
        case .compare(nil, _): return .comparison(try await compareWithCluster())
        case .apply(let version):
            try await directory.rules.waitUntilApplied(version: version)
            return .applied
        case .test(let login): return .test(try await test(login))
        case .refusals: return .refusals(directory.refusals.counts)
        }
    }

    /// nil on a witness, and before the node has data.
    static func diagnosis(driver: NodeDriver, server: ServerAccessControl?, configuration: NodeConfiguration) async -> AccessDiagnosis? {
        guard let server, let facts = server.facts else { return nil }
        var diagnosis: AccessDiagnosis = AccessDiagnosis()
        diagnosis.differingNodes = await driver.look { $0.nodesWithOtherAccessRules }
        diagnosis.problem = facts.problem
        diagnosis.proxyEffects = server.current.map { effects(of: $0.published.access, configuration: configuration) }
        return diagnosis
    }

    private static func effects(of server: ServerAccess, configuration: NodeConfiguration) -> ProxyEffects {
        RuleSurvey(access: ProxyAccess(server: server, proxyAddress: configuration.ownAddress), mode: configuration.proxy.tlsMode).effects
    }

    private func preview(_ text: AccessText, asksServer: Bool) async throws(BastionError) -> RuleComparison {
        var comparison: RuleComparison = try await requireServer().compare(with: text, asksServer: asksServer)
        let configuration: NodeConfiguration = directory.live.configuration
        if var access = directory.predictedAccess(hba: text.hba, on: configuration.node.name) {
            access.tunnel = TunnelEntrance(port: configuration.proxy.primaryPort.number, key: [])
            comparison.proxyEffects = Self.effects(of: access, configuration: configuration)
        }
        return comparison
    }

    private func requireServer() throws(BastionError) -> ServerAccessControl {
        guard let server else { throw BastionError(.preconditionFailed, "this node is a witness: it has no PostgreSQL") }
        return server
    }

    /// The cluster's rules may not load here, which is a finding and not a failure.
    private func compareWithCluster() async throws(BastionError) -> RuleComparison {
        let server: ServerAccessControl = try requireServer()
        let text: AccessText? = await driver.look { $0.state.accessRules?.text }
        do throws(BastionError) { return try await server.compare(with: text, asksServer: false) } catch {
            var comparison: RuleComparison = try await server.compare(with: nil, asksServer: false)
            comparison.problem = error.message
            return comparison
        }
    }

    private func test(_ login: LoginQuestion) async throws(BastionError) -> LoginAnswer {
        let server: ServerAccessControl = try requireServer()
        guard let address = IPHost(login.address) else { throw BastionError(.invalidRequest, "the address is not an IP address") }
        guard let access = server.current?.published.access else {
            throw BastionError(.unavailable, "this node has no access rules in force", detail: server.facts?.problem)
        }
        var attempt: LoginAttempt = LoginAttempt(
            address: address, isEncrypted: login.usesTLS && access.tls != .off, database: login.database ?? "", user: login.user,
            isPhysicalReplication: login.database == nil)
        attempt.hostName = login.hostName
        let configuration: NodeConfiguration = directory.live.configuration
        var proxy: ProxyAccess = ProxyAccess(server: access, proxyAddress: configuration.ownAddress)
        proxy.proxyHostName = IPHost(configuration.node.address.text) == nil ? configuration.node.address.text : ""
        let decide: (LoginAttempt) -> ProxyAccess.Decision = { [proxy] in proxy.decide($0, mode: configuration.proxy.tlsMode) }
        if decide(attempt) == .needsRoleMemberships { attempt.memberOf = await server.credentials(of: login.user)?.memberOf }
        attempt.address = proxy.addressAtServer(of: address)
        let rule: AccessRule? = access.decidingRule(for: attempt)
        var answer: LoginAnswer = LoginAnswer(
            method: nil, refusal: nil, rule: rule?.description, place: rule.map { "\($0.path):\($0.line)" },
            serverOffersTLS: access.tls != .off)
        var notes: [String] = attempt.address == address ? [] : ["the proxy takes a client on loopback for \(attempt.address)"]
        switch decide(attempt) {
        case .admitted(let rule, _):
            answer.method = rule.method
            if attempt.isEncrypted, proxy.passesThrough(client: address, mode: configuration.proxy.tlsMode) {
                notes.append("TLS passes through the proxy for this address, so the session cannot move in a switchover")
            }
        case .refused(let message), .refusedByServer(_, _, let message):
            answer.refusal = message
            if case .admit = access.verdict(for: attempt) { notes.append("a direct connection to PostgreSQL's port is admitted") }
        case .needsRoleMemberships:
            throw BastionError(.unavailable, "could not look up the memberships of role \"\(login.user)\"", hint: "see `pgbastion status`")
        case .needsHostName, .needsProxyHostName:
            throw BastionError(
                .invalidRequest, "the rule at \(answer.place ?? "") depends on the client's host name",
                hint: "give the name that the address resolves to with --host-name, or an empty one if it has none")
        }
        answer.proxyNotes = notes
        return answer
    }
}
