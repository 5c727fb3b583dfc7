import ClusterModel
import Host
import Synchronization

/// Connects to this node's own server as other nodes will once they insist on TLS: only what has worked is relied on (AG24). An
/// operator's certificate or access rules can be in the way, also later.
final class EncryptionTrial: Sendable {
    /// Limit: between two attempts, before and after one that worked.
    private static let interval = Duration.seconds(5)
    private static let laterInterval = Duration.seconds(60)
    private let input: PostgresSettingsInput
    private let check: BackgroundCheck = BackgroundCheck()
    /// The last result that said something about TLS, and the start of the server that it is of.
    private let state: Mutex<(start: String, outcome: Outcome)?> = Mutex(nil)

    enum Outcome: Sendable, Equatable {
        case worked
        case failed(String)
    }

    init(_ input: PostgresSettingsInput) { self.input = input }

    /// Adds what is known, and never waits for it.
    func complete(_ facts: inout PostgresFacts) {
        guard let server = facts.server, server.encryption?.isOn == true else {
            state.withLock { $0 = nil }
            return
        }
        let start = server.postmasterStartedAt ?? ""
        let outcome: Outcome? = state.withLock { $0?.start == start ? $0?.outcome : nil }
        facts.server?.encryption?.isProven = outcome == .worked
        if case .failed(let problem) = outcome { facts.server?.encryption?.problem = problem }
        check.startIfDue(interval: outcome == .worked ? EncryptionTrial.laterInterval : EncryptionTrial.interval) { [self] in
            if let next = await test() { state.withLock { $0 = (start, next) } }
        }
    }

    /// libpq's messages, which are not translated because the daemon sets no locale. A connection that only ends, or a postmaster that
    /// cannot fork, is reported in words that mention SSL too.
    static func isTLSError(_ message: String) -> Bool {
        let signs: [String] = ["SSL error:", "does not support SSL", "certificate", "channel binding", "digest for NID"]
        return signs.contains { message.contains($0) } && !message.contains("unexpected eof")
    }

    /// nil: the login failed, and would have without TLS too.
    private func test() async -> Outcome? {
        guard input.managesHBA else { return .failed("pg_hba.conf is not managed by pgbastion") }
        guard Files.exists(input.jobPassfile) else { return nil }
        guard let host = input.listenAddresses.first, let node = NodeName("self") else { return .failed("no listen address is set") }
        var endpoint = PostgresEndpoint(node: node, host: host == "*" ? "127.0.0.1" : host, port: input.port)
        endpoint.demandsTLS = true
        switch await connect(to: endpoint, security: ConnectionText.security(endpoint, input)) {
        case .connected: return .worked
        case .unreachable(let reason): return EncryptionTrial.isTLSError(reason) ? .failed(reason) : nil
        case .refused(let state, let message):
            // The handshake has worked. Only an access rule or the channel binding can still depend on TLS.
            guard state == "28000" || state == "08P01" else { return nil }
            return await connect(to: endpoint, security: [("sslmode", "disable")]) == .connected ? .failed(message) : nil
        }
    }

    private func connect(to endpoint: PostgresEndpoint, security: [(String, String)]) async -> PostgresDiagnosis.Connection {
        let parameters = [
            ("host", endpoint.host), ("port", "\(endpoint.port)"), ("user", input.rewindUser),
            ("passfile", input.jobPassfile), ("application_name", "pgbastion_tls"), ("options", SessionOptions.anywhere),
        ]
        var result: PostgresDiagnosis.Connection = .connected
        for database in DatabaseChoice.candidates(for: input.database) {
            let pairs: [(String, String)] = parameters + [("dbname", database)] + security
            result = await ConnectionTest.run(pairs.map { (key: $0.0, value: $0.1) })
            guard case .refused(let state, _) = result, DatabaseChoice.mayTryNext(after: state) else { break }
        }
        return result
    }
}
