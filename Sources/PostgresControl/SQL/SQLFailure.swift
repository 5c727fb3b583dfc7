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
        let last: Substring? = lines.last { $0.contains("FATAL:") } ?? lines.last { !$0.hasPrefix("LOCATION:") }
        self.init(kind: .notConnected, message: last.map { String($0).trimmedLine } ?? "the connection was lost")
        // `FATAL:  3D000: database "app" does not exist`
        let words: [Substring] = text.split(separator: ":  ").dropFirst().map { $0.prefix(6) }
        guard let word = words.last(where: { $0.count == 6 && $0.last == ":" && $0.contains(where: \.isNumber) }) else { return }
        message = message.replacing("\(word) ", with: "")
        dependsOnDatabase = DatabaseChoice.mayTryNext(after: String(word.dropLast()))
    }
}

/// The rows of one statement, as text; nil is NULL.
struct SQLTable: Sendable, Hashable {
    var rows: [[String?]] = []
    /// The first column of the first row.
    var value: String? { rows.first?.first ?? nil }
}
