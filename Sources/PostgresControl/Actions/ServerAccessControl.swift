import AccessRules
import ClusterModel
import Synchronization

/// The access rules and the service roles' passwords of one server, for the daemon.
package final class ServerAccessControl: Sendable {
    private let input: PostgresSettingsInput
    private let worker: ServerWorker
    private let watch: AccessWatch
    private let reader: CredentialReader
    private let slots: Mutex<ConnectionSlotLedger> = Mutex(ConnectionSlotLedger())
    private let began: ContinuousClock.Instant = .now
    /// Why the cluster's rules could not be put in force the last time.
    private let failure: LiveValue<String?> = LiveValue(nil)

    init(input: PostgresSettingsInput, worker: ServerWorker, watch: AccessWatch) {
        self.input = input
        self.worker = worker
        self.watch = watch
        reader = CredentialReader(input: input)
    }

    /// As of the latest health check; nil if there are no rules yet, or none that can be read.
    package var current: LocalAccess? { watch.current }

    package var facts: AccessFacts? {
        guard let problem = failure.value else { return watch.facts }
        var facts: AccessFacts = watch.facts ?? AccessFacts()
        facts.problem = problem
        return facts
    }

    /// Puts the order in force, and keeps it for every later start and clone. Waits for a running action.
    package func keep(_ order: AccessOrder) async throws(BastionError) {
        do throws(BastionError) {
            try await worker.keepAccessRules(order)
            failure.value = nil
        } catch {
            // A server that is starting or stopping is not a problem of the rules.
            if error.code != .unavailable { failure.value = error.message }
            throw error
        }
    }

    /// See `AccessRuleInstaller.firstRules`.
    package func firstRules() async throws(BastionError) -> AccessText { try await worker.firstAccessRules() }

    /// The operator's rules, if the server has loaded a hand edit of those in `order`.
    package func loadedEdit(of order: AccessOrder) throws(BastionError) -> AccessText? {
        guard let loaded = current?.lines, let layout, facts?.problem == nil else { return nil }
        return try AccessRuleFiles(input: input, layout: layout).editedText(since: order, loaded: loaded)
    }

    /// How this server's block would be written; nil without data.
    package func proxyTrust(hasOldProxy: Bool?) -> ProxyTrust? {
        layout.map { LocalConfiguration(input: input, layout: $0, members: [], hasOldProxy: hasOldProxy).proxyTrust }
    }

    private var layout: ConfigurationLayout? {
        DataDirectory.version(input.dataDirectory).map { ConfigurationLayout(input, major: $0.major) }
    }

    /// - Parameter asksServer: PostgreSQL checks `text` too, if it runs.
    /// - Throws: `invalidConfiguration` if `text` would not load here.
    package func compare(with text: AccessText?, asksServer: Bool) async throws(BastionError) -> RuleComparison {
        var comparison: RuleComparison = RuleComparison(
            present: current?.lines, wanted: nil, isManaged: input.managesHBA, problem: facts?.problem)
        guard let text, let layout else { return comparison }
        let files: AccessRuleFiles = AccessRuleFiles(input: input, layout: layout)
        do {
            comparison.wanted = try files.lines(of: text).redacted
            if asksServer { try await worker.checkAccessRules(text) }
        } catch {
            // The text was read as if it stood in the server's files, which are not at fault.
            var renamed: BastionError = error
            for (path, name) in [(files.layout.hbaFile, "the new pg_hba.conf"), (files.layout.identFile, "the new pg_ident.conf")] {
                (renamed.message, renamed.detail) = (
                    renamed.message.replacing(path, with: name), renamed.detail?.replacing(path, with: name)
                )
            }
            throw renamed
        }
        return comparison
    }

    /// - Returns: nil if the server did not answer within 2 s.
    package func credentials(of role: String) async -> RoleCredentials? { await reader.credentials(of: role) }

    /// - Returns: nil if the server did not answer within 2 s.
    package func grantSlots(to proxy: MemberID?, connecting: Int, reserve: Int) async -> SlotGrant? {
        guard let free = await reader.freeSlots() else { return nil }
        return slots.withLock { $0.grant(to: proxy, connecting: connecting, free: free, reserve: reserve, now: began.duration(to: .now)) }
    }

    /// - Returns: nil if the server did not answer within 2 s.
    package func readCommits(_ subject: CommitQuestion.Subject) async -> CommitAnswer? { await reader.commits(subject) }

    /// Takes rotated passwords over. On the primary it also changes the roles.
    package func adopt(rotated: PostgresSecrets) async throws(BastionError) { try await worker.adopt(rotated: rotated) }

    /// Terminates the service roles' sessions, except those that stream through one of these slots.
    package func terminateServiceSessions(sparingSlots slots: [String]) async throws(BastionError) {
        try await worker.roles.terminateSessions(sparingSlots: slots)
    }
}
