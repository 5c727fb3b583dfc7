import AccessRules
import ClusterModel
import NIOCore
import Secrecy

/// The first packet of a tunnel: for which client another node's proxy wants a connection to this node's server (decision 0072).
struct TunnelRequest: Equatable {
    private static let codeLength: Int = 32

    var client: IPHost
    var server: Endpoint

    init(client: IPHost, server: Endpoint) {
        self.client = client
        self.server = server
    }

    /// nil unless it was made with `key`.
    init?(body: [UInt8], key: [UInt8]) {
        let text: [UInt8] = Array(body.dropFirst(Self.codeLength))
        let words: [String] = text.split(separator: 32).map { String(decoding: $0, as: UTF8.self) }
        guard SecretBytes.areEqual(Array(body.prefix(Self.codeLength)), HMAC.code(of: text, key: key)), words.count == 3,
            let client = IPHost(words[0]), let host = IPHost(words[1]), let port = Int(words[2])
        else { return nil }
        self.init(client: client, server: Endpoint(host: host, port: port))
    }

    func packet(key: [UInt8]) -> ByteBuffer {
        let text: [UInt8] = Array("\(client) \(server.host) \(server.port)".utf8)
        return StartupPacket.encode(code: StartupPacket.tunnelCode, body: HMAC.code(of: text, key: key) + text)
    }
}

/// Joins another node's proxy to this node's server, from the client's stand-in address. That proxy routes, counts and ends the session.
final class Tunnel {
    private let server: Connection

    /// nil if the request is not genuine, or the server's rules have no stand-in for its client.
    ///
    /// - Parameter onEnd: Called when `peer` is to be closed, after what it has still to be sent.
    init?(request body: [UInt8], peer: Connection, host: LoopSessions, onEnd: @escaping () -> Void) {
        let policy: SessionPolicy = host.board.policy
        guard let access = policy.settings.localNode.flatMap({ policy.servers[$0] }), let key = access.tunnel?.key,
            let request = TunnelRequest(body: body, key: key), let standIn = access.standIn(for: request.client),
            let address = request.server.host.isIPv6 ? IPHost("127.0.0.1") : request.server.host,
            let server = Connection(to: Endpoint(host: address, port: request.server.port), from: standIn, loop: host.loop)
        else { return nil }
        self.server = server
        for (from, to) in [(peer, server), (server, peer)] {
            from.sink = { bytes in
                to.write(bytes)
                if to.hasBacklog { from.isThrottled = true }
            }
        }
        server.onEvent = { event in if event == .drained { peer.isThrottled = false } else if event == .inputEnded { onEnd() } }
        server.write(peer.consume())
    }

    func handlePeer(_ event: Connection.Event) {
        if event == .drained { server.isThrottled = false }
        if event == .inputEnded { server.endOutput() }
    }

    func close() { server.close() }
}
