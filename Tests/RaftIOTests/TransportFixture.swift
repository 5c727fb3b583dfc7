import ClusterModel
import Glibc
import Synchronization
import Waiting

@testable import RaftIO

/// A transport on the loopback interface, and what arrived at it.
final class TestNode: Sendable {
    let member: MemberID
    let transport: PeerTransport

    init(
        _ number: UInt128, cluster: UInt128? = 1, incarnation: UInt128? = nil, port: Int = 0, tls: TransportTLS? = nil,
        hosts: [String] = ["127.0.0.1"], keepsMessages: Bool = true, wire: ClosedRange<UInt32> = 1...1,
        keys: MemberKeys? = TransportSecretTests.keys,
        adjust: (inout TransportSettings) -> Void = { _ in }, admission: PeerAdmission = .accept, mayHandSecret: Bool = true,
        answer: @escaping @Sendable ([UInt8]) async -> [UInt8] = { Array($0.reversed()) }
    ) throws {
        member = MemberID(rawValue: number)
        guard let name = NodeName("node\(number)") else { throw BastionError(.internal, "name") }
        let hello = PeerHello(
            wireMin: wire.lowerBound, wireMax: wire.upperBound, clusterID: cluster.map { ClusterID(rawValue: $0) },
            epoch: 1,
            memberID: member, nodeName: name,
            daemonIncarnation: DaemonIncarnation(rawValue: incarnation ?? number * 100),
            featureLevel: 1, generation: 1, startID: 7, version: "test",
            properties: [PeerHello.configurationProperty: "[]", "members": "1,2"])
        var settings = TransportSettings(bindHosts: hosts, port: port, tls: tls)
        settings.seed = UInt64(number)
        settings.keys = keys
        // A busy machine retransmits on the loopback interface too. Copies would then upset a count, or hide a lost message.
        settings.copiesOnLoss = false
        adjust(&settings)
        let (inbox, seen, handed) = (Box(inbox: [[UInt8]]()), Box(inbox: [PeerEvent]()), Box(inbox: [Secret]()))
        (self.received, self.events, self.handed) = (inbox, seen, handed)
        var handlers = TransportHandlers(
            hello: { hello }, admit: { _, _ in admission }, onMessage: { _, payload in if keepsMessages { inbox.append(payload) } },
            onRequest: { _, payload in await answer(payload) }, onEvent: { seen.append($0) })
        handlers.onJoiningRequest = { _, _ in Array("joining".utf8) }
        handlers.mayHandSecret = { _, _ in mayHandSecret }
        handlers.onSecret = { _, secret in
            handed.append(secret)
            return cluster == nil
        }
        transport = PeerTransport(settings: settings, handlers: handlers)
        try transport.start()
    }

    let handed: Box<Secret>
    let received: Box<[UInt8]>
    let events: Box<PeerEvent>

    var port: Int { transport.boundPort ?? 0 }
    var address: PeerAddress { PeerAddress(memberID: member, host: "127.0.0.1", port: port) }

    func failures() -> [BastionError] {
        events.values.compactMap { if case .dialFailed(_, let error) = $0 { error } else { nil } }
    }
}

final class Box<Element: Sendable>: Sendable {
    private let state: Mutex<[Element]>
    init(inbox: [Element]) { state = Mutex(inbox) }
    func append(_ element: Element) {
        state.withLock { $0.append(element) }
        Changes.happened()
    }
    func removeAll() { state.withLock { $0.removeAll() } }
    var values: [Element] { state.withLock { $0 } }
    var count: Int { state.withLock { $0.count } }
}

func number(_ value: UInt32) -> [UInt8] { withUnsafeBytes(of: value.bigEndian) { Array($0) } }

/// A plain TCP client, to send what no transport would send.
struct RawClient {
    let descriptor: Int32

    /// - Parameter source: The loopback address that the other side sees.
    init(port: Int, from source: String = "127.0.0.1") throws {
        descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        guard RawClient.use(source, port: 0, { bind(descriptor, $0, $1) }) == 0,
            RawClient.use("127.0.0.1", port: port, { connect(descriptor, $0, $1) }) == 0
        else { throw BastionError(.io, "connect failed") }
        var limit = timeval(tv_sec: 10, tv_usec: 0)
        setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
    }

    /// Listens on a free port, which others may use as soon as nobody listens there; waits at most ten seconds for a connection.
    static func listen() throws -> (descriptor: Int32, port: Int) {
        let listener = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        var (isReusable, limit) = (Int32(1), timeval(tv_sec: 10, tv_usec: 0))
        setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &isReusable, socklen_t(MemoryLayout<Int32>.size))
        setsockopt(listener, SOL_SOCKET, SO_RCVTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
        guard use("127.0.0.1", port: 0, { bind(listener, $0, $1) }) == 0, Glibc.listen(listener, 8) == 0 else {
            throw BastionError(.io, "listen failed")
        }
        var (address, length) = (sockaddr_in(), socklen_t(MemoryLayout<sockaddr_in>.size))
        _ = withUnsafeMutablePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { getsockname(listener, $0, &length) }
        }
        return (listener, Int(in_port_t(bigEndian: address.sin_port)))
    }

    static func use(_ host: String, port: Int, _ body: (UnsafePointer<sockaddr>, socklen_t) -> Int32) -> Int32 {
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = in_port_t(port).bigEndian
        address.sin_addr.s_addr = inet_addr(host)
        return withUnsafePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { body($0, socklen_t(MemoryLayout<sockaddr_in>.size)) }
        }
    }

    func send(_ bytes: [UInt8]) { _ = Glibc.send(descriptor, bytes, bytes.count, Int32(MSG_NOSIGNAL)) }

    /// Everything until the other side closes, or nil when it does not close within ten seconds.
    func readToEnd() -> [UInt8]? {
        var all: [UInt8] = []
        var part = [UInt8](repeating: 0, count: 4096)
        while true {
            let count = recv(descriptor, &part, part.count, 0)
            if count < 0 { return errno == EAGAIN ? nil : all }
            if count == 0 { return all }
            all.append(contentsOf: part[..<count])
        }
    }

    func finish() { close(descriptor) }
}
