import NIOCore

/// An exchange of whole messages in which the proxy takes part: each step says what it waits for next.
final class Conversation {
    enum Failure {
        /// The server has closed the connection or broken the protocol.
        case serverLost
        /// The server has sent this ErrorResponse.
        case serverError(Message)
        case refused(ProxyRefusal)
    }

    /// nil while the proxy talks to the client alone.
    let server: Connection?
    /// They see these messages before the step that waits does.
    var onParameterStatus: ((Message) -> Void)?
    var onNotification: ((Message) -> Void)?
    private let client: Connection?
    private var serverStep: ((Message) -> Void)?
    private var clientStep: ((Message) -> Void)?
    private var onFailure: ((Failure) -> Void)?
    /// What the client is told in one turn goes out in one packet.
    private var output: ByteBuffer = ByteBuffer()

    init(server: Connection?, client: Connection? = nil, onFailure: @escaping (Failure) -> Void) {
        self.server = server
        self.client = client
        self.onFailure = onFailure
    }

    var isOver: Bool { onFailure == nil }

    func awaitServer(_ step: @escaping (Message) -> Void) { if !isOver { serverStep = step } }

    /// Waits for a password message. Any other stays in the inbox, where the server never sees it before the login has succeeded.
    func awaitClient(_ step: ((Message) -> Void)?) { if !isOver { clientStep = step } }

    /// Waits for an authentication request with this code.
    func awaitAuthentication(_ code: Int32, _ step: @escaping ([UInt8]) -> Void) {
        awaitServer { message in
            if message.kind == Message.Backend.error { return self.fail(.serverError(message)) }
            if message.authenticationCode == code { step(message.authenticationData) } else { self.fail(.serverLost) }
        }
    }

    func tellServer(_ messages: Message...) { server?.write(ByteBuffer(messages: messages)) }
    func tellClient(_ message: Message) { output.writeMessage(message) }

    /// Runs the steps whose messages have arrived. Call it after every event of a connection, and after a step has waited for
    /// something else.
    func advance() {
        while !isOver, advanceServer() || advanceClient() {}
        flush()
    }

    private func advanceServer() -> Bool {
        guard let step = serverStep, let server else { return false }
        switch Message.parse(server.inbox, limit: server.inboxLimit) {
        case .complete(let message):
            server.consume(message.encodedLength)
            serverStep = nil
            if message.kind == Message.Backend.parameterStatus { onParameterStatus?(message) }
            if message.kind == Message.Backend.notification { onNotification?(message) }
            step(message)
        case .incomplete where !server.hasInputEnded: return false
        case .incomplete, .invalidLength: fail(.serverLost)
        }
        return true
    }

    private func advanceClient() -> Bool {
        guard let step = clientStep, let client, client.inbox.readableBytesView.first == Message.Frontend.password else { return false }
        switch Message.parse(client.inbox, limit: client.inboxLimit) {
        case .complete(let message):
            client.consume(message.encodedLength)
            clientStep = nil
            step(message)
        case .incomplete: return false
        case .invalidLength: fail(.refused(.malformedPassword))
        }
        return true
    }

    private func flush() {
        guard output.readableBytes > 0 else { return }
        client?.write(exchange(&output, with: ByteBuffer()))
    }

    func fail(_ failure: Failure) {
        let report: ((Failure) -> Void)? = onFailure
        end()
        report?(failure)
    }

    /// No further step runs. What the client was told is sent.
    func end() {
        (serverStep, clientStep, onFailure, onParameterStatus, onNotification) = (nil, nil, nil, nil, nil)
        flush()
    }
}
