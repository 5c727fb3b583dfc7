import AccessRules
import ClusterModel
import Glibc
import Host
import NIOCore
import Secrecy

/// Connects to a server, sends the first packet, and waits for the first answer. Until then the client has heard nothing of this
/// server, so another one can take its place.
final class ServerDialer {
    enum Outcome {
        /// The answer is in the connection's inbox. The receiver owns the connection.
        case answered(Connection)
        case unreachable
        /// PX8: the address is a port of this proxy.
        case ownPort
        case withoutTLS
    }

    enum Security {
        case plain, tls
        /// TLS with the node's certificate.
        case member

        /// - Parameter serverRule: What the server will apply to the proxy.
        init(isClientEncrypted: Bool, serverRule: AccessRule?) {
            self = serverRule?.isCertifiedTrust == true ? .member : isClientEncrypted || serverRule?.isTrustOverTLS == true ? .tls : .plain
        }
    }

    private let firstPacket: ByteBuffer
    private let host: LoopSessions
    private let security: Security
    private let isTunnel: Bool
    private var untried: ArraySlice<Endpoint>
    private var completion: ((Outcome) -> Void)?
    private var connection: Connection?
    private var timer: LoopTimer?
    private var hasSentPacket: Bool = false

    /// - Parameters:
    ///   - isTunnel: The endpoints are those of a proxy, which may be this one.
    ///   - completion: Called once and later, unless the dialer is canceled.
    init(
        endpoints: [Endpoint], firstPacket: ByteBuffer, security: Security, isTunnel: Bool = false, host: LoopSessions,
        completion: @escaping (Outcome) -> Void
    ) {
        self.isTunnel = isTunnel
        untried = endpoints[...]
        self.firstPacket = firstPacket
        self.security = security
        self.host = host
        self.completion = completion
        host.loop.later(tryNext)
    }

    func cancel() {
        completion = nil
        closeConnection()
    }

    private func closeConnection() {
        timer?.cancel()
        connection?.close()
        connection = nil
    }

    private func finish(_ outcome: Outcome) {
        let report: ((Outcome) -> Void)? = completion
        cancel()
        report?(outcome)
    }

    private func tryNext() {
        closeConnection()
        guard completion != nil, let endpoint = untried.popFirst() else { return finish(.unreachable) }
        guard isTunnel || !host.board.isOwnPort(endpoint) else { return finish(.ownPort) }
        guard let connection = Connection(to: endpoint, loop: host.loop) else { return tryNext() }
        self.connection = connection
        connection.onEvent = handle
        hasSentPacket = security == .plain
        connection.write(hasSentPacket ? firstPacket : StartupPacket.encode(code: StartupPacket.sslCode))
        // The kernel takes no bytes before the connection is established.
        if connection.hasBacklog { timer = host.loop.schedule(after: host.board.policy.settings.connectTimeout, tryNext) }
    }

    private func handle(_ event: Connection.Event) {
        guard let connection else { return }
        switch event {
        case .drained: timer?.cancel()
        case .inputEnded, .outputFailed: tryNext()
        case .input where hasSentPacket:
            self.connection = nil
            connection.onEvent = nil
            finish(.answered(connection))
        case .input where connection.tls == nil: beginTLS(connection)
        case .input:
            hasSentPacket = true
            connection.write(firstPacket)
        }
    }

    private func beginTLS(_ connection: Connection) {
        // Safety: bytes behind the answer would not be encrypted (CVE-2021-23222).
        let answer: ByteBuffer = connection.consume()
        guard answer == ByteBuffer(string: "S"), let tls = host.board.policy.tls else {
            return finish(answer == ByteBuffer(string: "N") ? .withoutTLS : .unreachable)
        }
        let context: TLSContext = security == .member ? tls.asMember : tls.towardsServers
        do throws(TLSError) { connection.startTLS(try TLSSession(context, host: nil, address: nil)) } catch { finish(.unreachable) }
    }
}

extension Connection {
    /// Begins to connect; what is written meanwhile waits in the backlog. nil if that has failed already.
    convenience init?(to endpoint: Endpoint, from source: IPHost? = nil, loop: ProxyLoop) {
        let descriptor: Int32 = endpoint.socketAddress.makeSocket()
        guard descriptor >= 0 else { return nil }
        SocketOptions.disableNagle(descriptor)
        let isBound: Bool = source.map { IPSocketAddress(host: $0, port: 0).withPointer { bind(descriptor, $0, $1) == 0 } } ?? true
        guard isBound, endpoint.socketAddress.withPointer({ connect(descriptor, $0, $1) == 0 || errno == EINPROGRESS }) else {
            Glibc.close(descriptor)
            return nil
        }
        self.init(descriptor: descriptor, loop: loop)
    }
}
