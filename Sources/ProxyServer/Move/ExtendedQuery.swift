import NIOCore

/// The proxy's own requests in a client's session, in the extended query protocol. Values are binary, so `bytea` arrives as it is, and
/// `text` in the client encoding.
enum ExtendedQuery {
    /// An unnamed statement would replace the client's.
    static let ownStatement: String = "pgbastion_session_state"
    static var sync: Message { Message(kind: Message.Frontend.sync) }

    /// For the rest of the transaction. The client waits meanwhile, and a lock is given up before PostgreSQL looks for a deadlock.
    static let timeouts: String =
        "SELECT pg_catalog.set_config('statement_timeout', '5s', true), pg_catalog.set_config('lock_timeout', '500ms', true)"
    /// Safety: with the session's `search_path`, another user's operator could run with the session's privileges (CVE-2018-1058).
    static let catalogOnly: String = "pg_catalog.set_config('search_path', 'pg_catalog, pg_temp', true)"

    static func parse(name: [UInt8] = [], text: [UInt8], parameterTypes: [UInt32] = []) -> Message {
        Message(kind: Message.Frontend.parse) { body in
            body.writeBytes(name + [0] + text + [0])
            body.writeInteger(UInt16(truncatingIfNeeded: parameterTypes.count))
            for type in parameterTypes { body.writeInteger(type) }
        }
    }

    /// Bind and Execute, with the unnamed portal.
    static func run(name: [UInt8] = [], parameters: [[UInt8]] = []) -> [Message] {
        let bind: Message = Message(kind: Message.Frontend.bind) { body in
            body.writeBytes([0] + name + [0])
            body.writeMultipleIntegers(UInt16(1), UInt16(1), UInt16(parameters.count))
            for parameter in parameters {
                body.writeInteger(UInt32(parameter.count))
                body.writeBytes(parameter)
            }
            body.writeMultipleIntegers(UInt16(1), UInt16(1))
        }
        return [bind, Message(kind: Message.Frontend.execute, body: ByteBuffer(repeating: 0, count: 5))]
    }

    static func close(name: [UInt8] = []) -> Message { message(kind: Message.Frontend.close, statement: name) }
    static func describe(name: [UInt8] = []) -> Message { message(kind: Message.Frontend.describe, statement: name) }

    private static func message(kind: UInt8, statement: [UInt8]) -> Message {
        Message(kind: kind, body: ByteBuffer(bytes: [UInt8(ascii: "S")] + statement + [0]))
    }

    /// One step of a `transaction`.
    static func query(_ sql: String, parameters: [[UInt8]] = []) -> [Message] {
        let name: [UInt8] = Array(ownStatement.utf8)
        return [close(name: name), parse(name: name, text: Array(sql.utf8))] + run(name: name, parameters: parameters)
    }

    /// Leaves no statement of the proxy behind, also after an error.
    ///
    /// - Parameter preamble: A query whose one row begins the answer.
    static func transaction(_ steps: [Message], after preamble: String) -> [Message] {
        query(preamble) + steps + [sync, close(name: Array(ownStatement.utf8)), sync]
    }
}

/// What the server has answered to a request of the proxy.
struct Answers {
    var rows: [[[UInt8]?]] = []
    /// For each Describe: the ParameterDescription, followed by the RowDescription if there is one.
    var descriptions: [[UInt8]] = []
    /// The SQLSTATE of the first error. Its text may quote the session's statements, which must not reach a log.
    var error: String?
}

extension Conversation {
    /// Sends `messages` and reads to the last ReadyForQuery that they cause.
    func request(_ messages: [Message], then: @escaping (Answers) -> Void) {
        requests([messages]) { then($0[0]) }
    }

    /// Sends all groups in one packet. Each must end with a Sync.
    func requests(_ groups: [[Message]], then: @escaping ([Answers]) -> Void) {
        server?.write(ByteBuffer(messages: groups.flatMap { $0 }))
        AnswerCollector(conversation: self, syncs: groups.map { $0.count { $0.kind == Message.Frontend.sync } }, then: then).awaitNext()
    }
}

private final class AnswerCollector {
    private let conversation: Conversation
    private let then: ([Answers]) -> Void
    private var syncs: [Int]
    private var answers: [Answers]

    init(conversation: Conversation, syncs: [Int], then: @escaping ([Answers]) -> Void) {
        (self.conversation, self.syncs, self.then) = (conversation, syncs, then)
        answers = syncs.map { _ in Answers() }
    }

    func awaitNext() {
        guard let group = syncs.firstIndex(where: { $0 > 0 }) else { return then(answers) }
        conversation.awaitServer { [self] message in
            if message.errorField("V") == "FATAL" { return conversation.fail(.serverError(message)) }
            switch message.kind {
            case Message.Backend.ready: syncs[group] -= 1
            case Message.Backend.error: answers[group].error = answers[group].error ?? message.errorField("C") ?? ""
            case Message.Backend.dataRow: answers[group].rows.append(message.columns)
            case Message.Backend.parameterDescription: answers[group].descriptions.append(message.bytes)
            case Message.Backend.rowDescription:
                if let parameters = answers[group].descriptions.popLast() { answers[group].descriptions.append(parameters + message.bytes) }
            default: break
            }
            awaitNext()
        }
    }
}
