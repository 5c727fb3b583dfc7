import NIOCore

/// The proxy's own requests in a client's session, in the extended query protocol with text values.
enum ExtendedQuery {
    /// An unnamed statement would replace the client's.
    static let ownStatement: String = "pgbastion_session_state"
    static var sync: Message { Message(kind: Message.Frontend.sync) }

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
            body.writeMultipleIntegers(UInt16(0), UInt16(parameters.count))
            for parameter in parameters {
                body.writeInteger(UInt32(parameter.count))
                body.writeBytes(parameter)
            }
            body.writeInteger(UInt16(0))
        }
        return [bind, Message(kind: Message.Frontend.execute, body: ByteBuffer(repeating: 0, count: 5))]
    }

    static func close(name: [UInt8] = []) -> Message {
        Message(kind: Message.Frontend.close, body: ByteBuffer(bytes: [UInt8(ascii: "S")] + name + [0]))
    }

    /// Runs `sql` and leaves no statement behind, also after an error.
    static func query(_ sql: String, parameters: [String] = []) -> [Message] {
        let name: [UInt8] = Array(ownStatement.utf8)
        let execution: [Message] = run(name: name, parameters: parameters.map { Array($0.utf8) })
        return [parse(name: name, text: Array(sql.utf8))] + execution + [sync, close(name: name), sync]
    }
}

extension Conversation {
    /// Sends `messages` and reads to the last ReadyForQuery that they cause.
    ///
    /// - Parameters:
    ///   - each: Gets every message but ErrorResponse and ReadyForQuery.
    ///   - then: Gets the SQLSTATE of the first error. Its text may quote the session's statements, which must not reach a log.
    func request(_ messages: [Message], each: @escaping (Message) -> Void = { _ in }, then: @escaping (_ error: String?) -> Void) {
        server?.write(ByteBuffer(messages: messages))
        awaitAnswers(count: messages.count { $0.kind == Message.Frontend.sync }, error: nil, each: each, then: then)
    }

    private func awaitAnswers(count: Int, error: String?, each: @escaping (Message) -> Void, then: @escaping (String?) -> Void) {
        guard count > 0 else { return then(error) }
        awaitServer { message in
            if message.errorField("V") == "FATAL" { return self.fail(.serverError(message)) }
            let isReady: Bool = message.kind == Message.Backend.ready
            if !isReady, message.kind != Message.Backend.error { each(message) }
            self.awaitAnswers(count: count - (isReady ? 1 : 0), error: error ?? message.errorField("C"), each: each, then: then)
        }
    }
}
