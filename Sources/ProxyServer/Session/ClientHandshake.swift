import ClusterModel
import NIOCore
import Secrecy

/// Reads what a client sends before a server is chosen: a PROXY header, requests for encryption, and the startup packet (PX5).
struct ClientHandshake {
    enum Request {
        case session(StartupMessage)
        /// The process ID and the secret.
        case cancel([UInt8])
        /// The body of a `TunnelRequest`.
        case tunnel([UInt8])
        /// Encryption is left to the server. The client's bytes stay in its inbox.
        ///
        /// - Parameter isDirect: The client has begun TLS without asking, and can be told nothing.
        case passThrough(isDirect: Bool)
    }

    /// Limit: a client asks for GSSAPI and for TLS, and may be asked to begin again.
    private static let requestLimit: Int = 4

    /// The real client, once a load balancer has named it.
    private(set) var address: Endpoint
    private var awaitsProxyHeader: Bool
    private var encryptionRequests: Int = 0

    init(peer: Endpoint, isLoadBalancer: Bool) {
        address = peer
        awaitsProxyHeader = isLoadBalancer
    }

    /// - Returns: nil while more bytes are needed.
    mutating func advance(_ client: Connection, encryption choose: (IPHost) -> ClientEncryption) throws(ProxyRefusal) -> Request? {
        guard try readProxyHeader(client) else { return nil }
        while !client.isHandshaking {
            switch StartupPacket.parse(client.inbox) {
            case .incomplete: return nil
            case .malformed(let why): throw .malformed(why)
            case .complete(.session, let length): return .session(try StartupMessage(packet: client.consume(length)))
            case .complete(.cancel, let length): return .cancel(Array(client.consume(length).readableBytesView.dropFirst(8)))
            case .complete(.tunnel, let length): return .tunnel(Array(client.consume(length).readableBytesView.dropFirst(8)))
            case .complete(let kind, let length):
                let encryption: ClientEncryption = choose(address.host)
                encryptionRequests += 1
                guard client.tls == nil, encryptionRequests <= Self.requestLimit else { throw .malformed("encryption was requested again") }
                if case .passThrough = encryption { return .passThrough(isDirect: false) }
                client.consume(length)
                guard case .terminate(let context) = encryption, kind == .sslRequest else {
                    client.write(ByteBuffer(string: "N"))
                    continue
                }
                // Safety: somebody between the client and the proxy could have added these (CVE-2021-23214).
                guard client.inbox.readableBytes == 0 else { throw .malformed("unencrypted data follows the SSL request") }
                client.write(ByteBuffer(string: "S"))
                try startTLS(client, context: context)
            case .encrypted:
                guard client.tls == nil else { throw .malformed("TLS was started twice") }
                guard case .terminate(let context) = choose(address.host) else {
                    // The server answers only a whole record.
                    let length: UInt16? = client.inbox.getInteger(at: client.inbox.readerIndex + 3)
                    return length.map { client.inbox.readableBytes >= 5 + Int($0) } == true ? .passThrough(isDirect: true) : nil
                }
                try startTLS(client, context: context)
            }
        }
        return nil
    }

    private mutating func readProxyHeader(_ client: Connection) throws(ProxyRefusal) -> Bool {
        guard awaitsProxyHeader else { return true }
        switch ProxyHeader.parse(client.inbox) {
        case .incomplete: return false
        case .malformed: throw .missingProxyHeader
        case .complete(let named, let length):
            client.consume(length)
            // Loopback on another machine is that machine, not this one.
            if let named, !named.host.isLoopback || address.host.isLoopback { address = named }
            awaitsProxyHeader = false
            return true
        }
    }

    private func startTLS(_ client: Connection, context: TLSContext) throws(ProxyRefusal) {
        do throws(TLSError) { client.startTLS(try TLSSession(context, host: nil, address: nil)) } catch {
            throw .malformed(error.description)
        }
    }
}
