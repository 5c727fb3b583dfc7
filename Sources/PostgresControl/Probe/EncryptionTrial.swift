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
    private let state = Mutex(State())
    private let check: BackgroundCheck = BackgroundCheck()

    private struct State {
        /// The start of the server that it worked with.
        var provenStart: String?
        var problem: String?
    }

    init(_ input: PostgresSettingsInput) { self.input = input }

    /// Adds what is known, and never waits for it.
    func complete(_ facts: inout PostgresFacts) {
        guard let server = facts.server, server.encryption?.isOn == true else {
            state.withLock { $0.provenStart = nil }
            return
        }
        let start = server.postmasterStartedAt ?? ""
        let (isProven, problem): (Bool, String?) = state.withLock { ($0.provenStart == start, $0.problem) }
        facts.server?.encryption?.isProven = isProven
        facts.server?.encryption?.problem = isProven ? nil : problem
        check.startIfDue(interval: isProven ? EncryptionTrial.laterInterval : EncryptionTrial.interval) { await self.attempt(start) }
    }

    private func attempt(_ start: String) async {
        let outcome = await connect()
        state.withLock { state in
            // A server that is too busy to answer has not lost its TLS.
            if case .unclear = outcome, state.provenStart == start { return }
            state.provenStart = outcome == .worked ? start : nil
            state.problem = outcome.problem
        }
    }

    private enum Outcome: Equatable {
        case worked
        case failed(String)
        case unclear(String)

        var problem: String? {
            switch self {
            case .worked: nil
            case .failed(let why), .unclear(let why): why
            }
        }
    }

    private func connect() async -> Outcome {
        guard input.managesHBA else { return .failed("pg_hba.conf is not managed by pgbastion") }
        guard Files.exists(input.jobPassfile) else { return .unclear("the passwords of the service roles are not known yet") }
        guard let host = input.listenAddresses.first, let node = NodeName("self") else { return .failed("no listen address is set") }
        var endpoint = PostgresEndpoint(node: node, host: host == "*" ? "127.0.0.1" : host, port: input.port)
        endpoint.demandsTLS = true
        let parameters = [
            ("host", endpoint.host), ("port", "\(endpoint.port)"), ("user", input.rewindUser),
            ("passfile", input.jobPassfile), ("application_name", "pgbastion_tls"), ("options", SessionOptions.anywhere),
        ]
        var result: PostgresDiagnosis.Connection = .connected
        for database in DatabaseChoice.candidates(for: input.database) {
            let pairs: [(String, String)] = parameters + [("dbname", database)] + ConnectionText.security(endpoint, input)
            result = await ConnectionTest.run(pairs.map { (key: $0.0, value: $0.1) })
            guard case .refused(let state, _) = result, DatabaseChoice.mayTryNext(after: state) else { break }
        }
        switch result {
        case .connected: return .worked
        // Class 53: no connection is free; 57: the server starts or stops; 28P01: a replica has not replayed a rotated password yet.
        case .refused(let state, let message):
            return ["53", "57", "28P01"].contains(where: state.hasPrefix) ? .unclear(message) : .failed(message)
        case .unreachable(let reason): return reason == "no answer in time" ? .unclear(reason) : .failed(reason)
        }
    }
}
