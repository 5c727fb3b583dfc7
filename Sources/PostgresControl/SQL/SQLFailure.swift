import ClusterModel
import Host

/// Why a statement or a connection failed. Never carries SQL text or a secret.
struct SQLFailure: Error, Sendable {
    enum Kind: Sendable { case notConnected, timedOut, refused }
    var kind: Kind
    /// The five characters of the SQLSTATE, when the server answered.
    var state: String?
    var message: String
    /// The connection was refused for a reason that may not apply to another database.
    var dependsOnDatabase: Bool = false
    /// The machine has answered that nothing listens on the port.
    var isPortClosed: Bool = false
    /// The SQLSTATE and message with which the server refused the connection.
    var login: (state: String, reason: String)?
    /// The file of PostgreSQL's source that raised that error.
    var source: String?

    func error(_ what: String) -> BastionError {
        let code: ErrorCode =
            switch kind {
            case .notConnected: .unavailable
            case .timedOut: .timeout
            case .refused: .failed
            }
        return BastionError(code, what, detail: state.map { "\(message) (SQLSTATE \($0))" } ?? message)
    }
}

extension SQLFailure {
    /// - Parameter text: libpq's message with `PQERRORS_VERBOSE`, from which the SQLSTATE and the source location are removed.
    init(connectionError text: String) {
        let lines: [Substring] = text.split(separator: "\n")
        // `FATAL:  3D000: database "app" does not exist`; the first word may be translated.
        let pattern = /:  ([0-9A-Z]{5}): (.*)/
        guard let line = lines.last(where: { $0.contains(pattern) }), let match = line.firstMatch(of: pattern) else {
            let last: Substring? = lines.last { !$0.hasPrefix("LOCATION:") }
            self.init(kind: .notConnected, message: last.map { String($0).trimmedLine } ?? "the connection was lost")
            // The daemon sets no locale, so the C library's messages are not translated.
            isPortClosed = text.contains("Connection refused")
            return
        }
        self.init(kind: .notConnected, message: line.replacing("\(match.1): ", with: "").description.trimmedLine)
        login = (String(match.1), String(match.2).trimmedLine)
        source = lines.last?.firstMatch(of: /([a-z0-9_-]+[.]c):[0-9]+$/).map { String($0.1) }
        dependsOnDatabase = DatabaseChoice.mayTryNext(after: String(match.1))
    }
}

/// The rows of one statement, as text; nil is NULL.
struct SQLTable: Sendable, Hashable {
    var rows: [[String?]] = []
    /// The first column of the first row.
    var value: String? { rows.first?.first ?? nil }
    /// The first column, without NULLs.
    var column: [String] { rows.compactMap { $0.first ?? nil } }
}
