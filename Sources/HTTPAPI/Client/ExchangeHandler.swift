import NIOCore
import NIOHTTP1

/// Sends one request when the connection is established, and collects the response.
final class ExchangeHandler: ChannelInboundHandler {
    typealias InboundIn = HTTPClientResponsePart
    typealias OutboundOut = HTTPClientRequestPart

    private let request: ClientRequest
    private let host: String
    private let maximumBytes: Int
    private let answered: EventLoopPromise<ClientAnswer>
    private var wasSent: Bool = false
    private var answer: ClientAnswer?
    /// The request's sink, if this response goes there.
    private var sink: (@Sendable ([UInt8]) -> Bool)?
    /// The decoder still delivers what it has read when the connection is closed.
    private var hasFailed: Bool = false

    init(request: ClientRequest, host: String, maximumBytes: Int, answered: EventLoopPromise<ClientAnswer>) {
        self.request = request
        self.host = host
        self.maximumBytes = maximumBytes
        self.answered = answered
    }

    func install(in channel: any Channel) throws {
        try channel.pipeline.syncOperations.addHTTPClientHandlers()
        try channel.pipeline.syncOperations.addHandler(self)
    }

    /// The TLS handler holds the request until the handshake is done.
    func channelActive(context: ChannelHandlerContext) {
        var headers: HTTPHeaders = HTTPHeaders([("Host", host), ("Connection", "close")] + request.headers.map { ($0.name, $0.value) })
        if request.method != "GET" {
            headers.add(contentsOf: [("Content-Type", "application/json"), ("Content-Length", "\(request.body.count)")])
        }
        let head: HTTPRequestHead = HTTPRequestHead(
            version: .http1_1, method: HTTPMethod(rawValue: request.method), uri: request.path, headers: headers)
        // Safety: a request counts as sent with its head, because a server may act on it before the body has been written.
        let written: EventLoopPromise<Void> = context.eventLoop.makePromise()
        written.futureResult.assumeIsolated().whenSuccess { self.wasSent = true }
        context.write(wrapOutboundOut(.head(head)), promise: written)
        if !request.body.isEmpty { context.write(wrapOutboundOut(.body(.byteBuffer(ByteBuffer(bytes: request.body)))), promise: nil) }
        context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !hasFailed else { return }
        switch unwrapInboundIn(data) {
        case .head(let head):
            answer = ClientAnswer(status: Int(head.status.code), headers: Self.fields(of: head.headers), body: [])
            let isChunked: Bool = head.headers[canonicalForm: "transfer-encoding"].last?.lowercased() == "chunked"
            sink = head.status.code == 200 && isChunked ? request.sink : nil
        case .body(let bytes):
            if let sink {
                if !sink(Array(bytes.readableBytesView)) { fail(reason: "its answer could not be saved", context: context) }
            } else if (answer?.body.count ?? 0) + bytes.readableBytes > maximumBytes {
                fail(reason: "its answer is larger than \(maximumBytes) bytes", context: context)
            } else {
                answer?.body += bytes.readableBytesView
            }
        case .end(let trailers):
            answer?.trailers = trailers.map(Self.fields(of:)) ?? []
            if let answer { answered.succeed(answer) }
        }
    }

    func channelInactive(context: ChannelHandlerContext) {
        fail(reason: answer == nil ? "it closed the connection without an answer" : "its answer is incomplete", context: context)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if let error = error as? HTTPParserError, error != .invalidEOFState {
            return fail(reason: "its answer is not valid HTTP: \(error)", context: context)
        }
        if !wasSent { answered.fail(error) }
        // A peer that closes without TLS's close_notify may have sent everything. Closing lets the decoder finish.
        context.close(promise: nil)
    }

    private func fail(reason: String, context: ChannelHandlerContext) {
        hasFailed = true
        answered.fail(ExchangeFailure(reason: reason, wasSent: wasSent))
        context.close(promise: nil)
    }

    private static func fields(of headers: HTTPHeaders) -> [(name: String, value: String)] {
        headers.map { (name: $0.name.lowercased(), value: $0.value) }
    }
}
