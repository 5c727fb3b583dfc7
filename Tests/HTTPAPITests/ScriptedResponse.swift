import NIOCore
import NIOEmbedded

@testable import HTTPAPI

/// What the client makes of a server that sends these bytes in pieces of `step`, and then closes the connection unless it has an outcome.
func receive(response bytes: [UInt8], step: Int, sink: (@Sendable ([UInt8]) -> Bool)? = nil) throws -> (
    answer: ClientAnswer?, wasClosed: Bool
) {
    var request = ClientRequest(method: "GET", path: "/")
    request.sink = sink
    let channel = EmbeddedChannel()
    let answered = channel.eventLoop.makePromise(of: ClientAnswer.self)
    var outcome: Result<ClientAnswer, any Error>?
    answered.futureResult.assumeIsolated().whenComplete { outcome = $0 }
    try ExchangeHandler(request: request, host: "node1", maximumBytes: 100, answered: answered).install(in: channel)
    try channel.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1)).wait()
    for start in stride(from: 0, to: bytes.count, by: step) where outcome == nil {
        try channel.writeInbound(ByteBuffer(bytes: bytes[start..<min(start + step, bytes.count)]))
    }
    let wasClosed = outcome == nil
    _ = try channel.finish(acceptAlreadyClosed: true)
    switch outcome {
    case .success(let answer): return (answer, wasClosed)
    case .failure(let failure as ExchangeFailure) where failure.wasSent: return (nil, wasClosed)
    default: throw ExchangeFailure(reason: "unexpected outcome: \(String(describing: outcome))", wasSent: true)
    }
}
