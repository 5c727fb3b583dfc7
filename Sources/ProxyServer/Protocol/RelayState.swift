/// What the proxy knows of a logged-in session from the messages that pass.
struct RelayState {
    /// Where the bytes end that the client has got.
    enum Withheld { case atBoundary, insideMessage }

    /// TLS or GSSAPI encryption passes through, so no message can be seen.
    let isOpaque: Bool
    private(set) var clientSaidGoodbye: Bool = false
    /// ReadyForQuery messages so far.
    private(set) var answerCount: Int = 0
    private(set) var level: MessageLevelWatch = MessageLevelWatch()
    private(set) var slots: SlotReadWatch = SlotReadWatch()
    var indirectReads: IndirectReadWatch?
    /// Set while the client has not got all of the server's bytes that were noted (PX18).
    var withheld: Withheld?

    private var commits: CommitWatch = CommitWatch()
    private var client: MessageWalk = MessageWalk()
    private var server: MessageWalk = MessageWalk()
    /// Type of the server's last message that belongs to an answer.
    private var lastAnswer: UInt8 = Message.Backend.ready
    /// Requests whose ReadyForQuery has not come: each Query, Sync and FunctionCall.
    private var unanswered: Int = 0
    /// Parts of the extended protocol were sent, and no Sync behind them.
    private var hasOpenRequest: Bool = false
    private var copy: CopyWatch = CopyWatch()
    private var isInTransaction: Bool = false

    init(isOpaque: Bool = false) { self.isOpaque = isOpaque }

    /// An ErrorResponse may follow: no statement's answer has begun.
    var mayExplain: Bool { withheld.map { $0 == .atBoundary } ?? (!isOpaque && !server.isInside && lastAnswer == Message.Backend.ready) }
    var isAnswerAtBoundary: Bool { !server.isInside }
    /// The server may be at work for the client, so nobody but the server knows what became of the statement.
    var isInFlight: Bool { unanswered > 0 || hasOpenRequest || withheld != nil }
    var hasHadRequest: Bool { answerCount != 0 || isInFlight || client.isInside }
    /// Every statement is answered, and no transaction is open.
    var isIdle: Bool { !isOpaque && !isInFlight && !isInTransaction && !client.isInside && !server.isInside }

    mutating func noteServerBytes(_ bytes: UnsafeRawBufferPointer, statements: StatementWatcher? = nil) {
        guard !isOpaque, let base = bytes.baseAddress else { return }
        var walk: MessageWalk = server
        walk.pass(bytes) { kind, body, isLast in
            if kind != Message.Backend.dataRow {
                statements?.noteAnswer(kind: kind, piece: body, isLast: isLast)
                commits.note(kind: kind, piece: body, isLast: isLast, offset: base.distance(to: body.baseAddress ?? base))
            }
            if isLast { noteAnswer(kind, lastByte: body.last) }
        }
        server = walk
    }

    /// Call it after each `noteServerBytes`.
    mutating func takeFindings() -> CommitWatch.Findings { commits.takeFindings(isInTransaction: isInTransaction) }

    private mutating func noteAnswer(_ kind: UInt8, lastByte: UInt8?) {
        switch kind {
        case Message.Backend.ready:
            // A COPY that fails before it reads anything answers the Sync that was taken for ignored.
            if unanswered == 0 { hasOpenRequest = false }
            unanswered = max(0, unanswered - 1)
            answerCount &+= 1
            isInTransaction = lastByte != UInt8(ascii: "I")
            if unanswered == 0 { copy = CopyWatch() }
        case Message.Backend.copyIn: discount(copy.noteStart())
        case Message.Backend.error: discount(copy.noteError())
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
            statements?.noteRequest(kind: kind, piece: body, isLast: isLast)
            if kind != Message.Frontend.copyData {
                level.note(piece: body, isLast: isLast, isText: kind != Message.Frontend.bind)
                indirectReads?.note(piece: body, isLast: isLast)
            }
            if kind == Message.Frontend.query || kind == Message.Frontend.parse { slots.note(piece: body, isLast: isLast) }
            if isLast { noteRequest(kind) }
        }
        client = walk
    }

    private mutating func noteRequest(_ kind: UInt8) {
        switch kind {
        // The server answers neither, in any state.
        case Message.Frontend.copyData, Message.Frontend.flush: break
        case Message.Frontend.copyDone, Message.Frontend.copyFail: discount(copy.noteEnd())
        case Message.Frontend.terminate: clientSaidGoodbye = true
        case Message.Frontend.query, Message.Frontend.sync, Message.Frontend.functionCall:
            unanswered += 1
            hasOpenRequest = false
            if kind == Message.Frontend.sync { copy.noteSync() } else { copy.noteCommand(isExtended: false) }
        default:
            hasOpenRequest = true
            if kind == Message.Frontend.execute { copy.noteCommand(isExtended: true) }
        }
    }

    private mutating func discount(_ ignored: CopyWatch.Ignored) {
        unanswered = max(0, unanswered - ignored.syncs)
        if ignored.reopensRequest { hasOpenRequest = true }
    }
}
