import ClusterModel
import Glibc
import NIOCore
import NIOPosix
import Secrecy

/// One request and its response on a connection of its own: over the Unix socket, TCP or TLS.
struct HTTPExchange {
    /// NIO's shared group would start a thread for each CPU in every command.
    private static let group: MultiThreadedEventLoopGroup = MultiThreadedEventLoopGroup(numberOfThreads: 1)

    let deadline: ContinuousClock.Instant
    let settings: ClientSettings

    private var remaining: Duration { max(ContinuousClock.now.duration(to: deadline), .milliseconds(1)) }

    func run(_ request: ClientRequest, to endpoint: Endpoint) async throws(ExchangeFailure) -> ClientAnswer {
        let tls: (context: TLSContext, host: String)? = try tls(for: endpoint)
        let answered: EventLoopPromise<ClientAnswer> = Self.group.next().makePromise()
        let maximumBytes: Int = settings.maximumAnswer
        let bootstrap: ClientBootstrap = ClientBootstrap(group: Self.group)
            .connectTimeout(TimeAmount(min(settings.connectTimeout, remaining)))
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    if let tls { try channel.pipeline.syncOperations.addHandler(TLSHandler(tls.context, host: tls.host)) }
                    try ExchangeHandler(request: request, host: endpoint.hostHeader, maximumBytes: maximumBytes, answered: answered)
                        .install(in: channel)
                }
            }
        let channel: any Channel
        do {
            switch endpoint {
            case .unixSocket(let path): channel = try await bootstrap.connect(unixDomainSocketPath: path).get()
            case .http(let host, let port), .https(let host, let port): channel = try await bootstrap.connect(host: host, port: port).get()
            }
        } catch {
            answered.fail(error)
            throw unsent(because: error)
        }
        let timer: Scheduled<Void> = channel.eventLoop.scheduleTask(in: TimeAmount(remaining)) {
            answered.fail(ExchangeFailure(reason: "no answer in time", wasSent: true, isDeadline: true))
        }
        defer {
            timer.cancel()
            channel.close(promise: nil)
        }
        do {
            return try await answered.futureResult.get()
        } catch {
            // Once the request is sent, the handler fails only with an `ExchangeFailure`.
            throw error as? ExchangeFailure ?? unsent(because: error)
        }
    }

    private func tls(for endpoint: Endpoint) throws(ExchangeFailure) -> (context: TLSContext, host: String)? {
        guard case .https(let host, _) = endpoint else { return nil }
        var identity: TLSContext.Identity?
        if let certificate = settings.certificateFile, let key = settings.keyFile { identity = .init(certificate: certificate, key: key) }
        do throws(TLSError) {
            return (try TLSContext.client(identity, trust: settings.trust), host)
        } catch {
            throw ExchangeFailure(reason: "cannot use the TLS files: \(error)", wasSent: false)
        }
    }

    private func unsent(because error: any Error) -> ExchangeFailure {
        var failure: ExchangeFailure = ExchangeFailure(reason: "\(error)", wasSent: false)
        switch error {
        case let error as NIOConnectionError:
            if let attempt = error.connectionErrors.last { return unsent(because: attempt.error) }
            failure.reason = "could not resolve host name \"\(error.host)\""
        case ChannelError.connectTimeout: (failure.reason, failure.isDeadline) = ("no connection in time", true)
        case SocketAddressError.unixDomainSocketPathTooLong: failure.reason = "the path of the socket is too long"
        case let error as IOError: failure.reason = Self.reason(errorNumber: error.errnoCode)
        case let error as TLSError where !error.shown.isEmpty:
            (failure.reason, failure.shown) = (ServerTrust.reason(error, believed: settings.authorityFile), error.shown)
        case is TLSError: failure.reason = "the certificate was not accepted or the handshake failed: \(error)"
        default: break
        }
        return failure
    }

    private static func reason(errorNumber: Int32) -> String {
        switch errorNumber {
        case ECONNREFUSED: "connection refused"
        case ENOENT: "the socket does not exist"
        case EACCES, EPERM: "permission denied"
        case EHOSTUNREACH, ENETUNREACH: "no route to the host"
        case ECONNRESET, EPIPE: "it closed the connection"
        default: String(cString: strerror(errorNumber))
        }
    }
}
