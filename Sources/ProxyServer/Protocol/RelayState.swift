/// What the proxy knows of a logged-in session from the messages that pass.
struct RelayState {
    /// TLS or GSSAPI encryption passes through, so no message can be seen.
    let isOpaque: Bool
    private(set) var clientSaidGoodbye: Bool = false

    private var client: MessageWalk = MessageWalk()
    private var server: MessageWalk = MessageWalk()
    /// Type of the server's last message that belongs to an answer.
    private var lastAnswer: UInt8 = Message.Backend.ready
    /// Requests whose ReadyForQuery has not come: each Query, Sync and FunctionCall.
    private var unanswered: Int = 0
    /// Parts of the extended protocol were sent, and no Sync behind them.
    private var hasOpenRequest: Bool = false
    private var lastRequest: UInt8 = 0
    private var copyHasEnded: Bool = false
    private var isInTransaction: Bool = false

    init(isOpaque: Bool = false) { self.isOpaque = isOpaque }

    /// An ErrorResponse may follow: no statement's answer has begun.
    var mayExplain: Bool { !isOpaque && !server.isInside && lastAnswer == Message.Backend.ready }
    /// The server may be at work for the client, so nobody but the server knows what became of the statement.
    var isInFlight: Bool { unanswered > 0 || hasOpenRequest }
    /// Every statement is answered, and no transaction is open.
    var isIdle: Bool { !isOpaque && !isInFlight && !isInTransaction && !client.isInside && !server.isInside }

    mutating func noteServerBytes(_ bytes: UnsafeRawBufferPointer) {
        guard !isOpaque else { return }
        var walk: MessageWalk = server
        walk.pass(bytes) { kind, body, isLast in if isLast { noteAnswer(kind, lastByte: body.last) } }
        server = walk
    }

    private mutating func noteAnswer(_ kind: UInt8, lastByte: UInt8?) {
        switch kind {
        case Message.Backend.ready:
            unanswered = max(0, unanswered - 1)
            isInTransaction = lastByte != UInt8(ascii: "I")
        // These come at any time, also between two statements.
        case Message.Backend.notification, Message.Backend.notice, Message.Backend.parameterStatus:
            if lastAnswer == Message.Backend.ready { return }
        default: break
        }
        lastAnswer = kind
    }

    mutating func noteClientBytes(_ bytes: UnsafeRawBufferPointer, statements: StatementWatcher? = nil) {
        guard !isOpaque else { return }
        var walk: MessageWalk = client
        walk.pass(bytes) { kind, body, isLast in
            statements?.note(kind: kind, piece: body, isLast: isLast)
            if isLast { noteRequest(kind) }
        }
        client = walk
    }

    private mutating func noteRequest(_ kind: UInt8) {
        switch kind {
        case Message.Frontend.copyData: return
        case Message.Frontend.copyDone, Message.Frontend.copyFail:
            copyHasEnded = true
            return
        case Message.Frontend.terminate: clientSaidGoodbye = true
        case Message.Frontend.query, Message.Frontend.sync, Message.Frontend.functionCall:
            // The server passes over a Sync that it gets during COPY; the one behind the data takes its place.
            let replaces: Bool = kind == Message.Frontend.sync && copyHasEnded && lastRequest == kind && unanswered > 0
            if !replaces { unanswered += 1 }
            lastRequest = kind
            hasOpenRequest = false
        default: hasOpenRequest = true
        }
        copyHasEnded = false
    }
}
