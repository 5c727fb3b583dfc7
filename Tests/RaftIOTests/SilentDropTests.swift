import ClusterModel
import Glibc
import Testing
import Waiting

@testable import RaftIO

/// The timeouts that would end each drop in another way are set beyond the tests' deadlines.
@Suite(.serialized, .enabled(if: geteuid() == 0, "only root may filter a TCP socket")) struct SilentDropTests {
    @Test func `RA26: a stalled connection is replaced once the peer can be reached`() async throws {
        let (a, b) = (try nodeWithCopies(number: 1), try nodeWithCopies(number: 2))
        try await connect(a, to: b)
        let drop = try SilentDrop(port: b.port)
        a.transport.send(to: b.member, lane: .urgent, [1])
        a.transport.send(to: b.member, lane: .bulk, [1])
        #expect(await Eventually.holds { drop.stalledClientCount == PeerLane.allCases.count })
        try drop.admitNewConnections()
        for (lane, payload) in [(PeerLane.urgent, [UInt8(2)]), (.bulk, [3])] {
            let hasArrived = await Eventually.holds {
                a.transport.send(to: b.member, lane: lane, payload)
                return b.received.values.contains(payload)
            }
            #expect(hasArrived)
        }
        #expect(!b.received.values.contains([1]))
        await a.transport.stop()
        await b.transport.stop()
    }

    @Test func `RA26: a connection that timed out returns without waiting for the backoff`() async throws {
        let a = try TestNode(
            1,
            adjust: {
                $0.silenceTimeout = .seconds(1)
                $0.dialBackoff = .seconds(60) ... .seconds(60)
            })
        let b = try TestNode(2)
        try await connect(a, to: b)
        let drop = try SilentDrop(port: b.port)
        #expect(await Eventually.holds { !a.transport.isConnected(b.member) })
        try drop.admitNewConnections()
        #expect(await Eventually.holds { a.transport.isConnected(b.member) })
        await a.transport.stop()
        await b.transport.stop()
    }

    @Test func `a copy of an urgent message takes the peer's connection while packets are lost`() async throws {
        let (a, b) = (try nodeWithCopies(number: 1), try nodeWithCopies(number: 2))
        try await connect(a, to: b)
        b.transport.setPeers([a.address])
        _ = try SilentDrop(port: b.port)
        let hasArrived = await Eventually.holds {
            a.transport.send(to: b.member, lane: .bulk, [1])
            a.transport.send(to: b.member, lane: .urgent, [2])
            return b.received.count > 0
        }
        #expect(hasArrived && Set(b.received.values) == [[2]])
        await a.transport.stop()
        await b.transport.stop()
    }

    private func nodeWithCopies(number: UInt128) throws -> TestNode {
        try TestNode(
            number,
            adjust: {
                $0.silenceTimeout = .seconds(60)
                $0.copiesOnLoss = true
            })
    }

    private func connect(_ a: TestNode, to b: TestNode) async throws {
        a.transport.setPeers([b.address])
        let isConnected = await Eventually.holds {
            PeerLane.allCases.allSatisfy { a.events.values.contains(.connected(b.member, $0)) }
        }
        try #require(isConnected)
    }
}

/// Makes this process's TCP sockets on one local port discard every packet, without an answer.
private struct SilentDrop {
    /// Source: Linux, SO_ATTACH_FILTER and SO_DETACH_FILTER in asm-generic/socket.h.
    private static let attachFilter: Int32 = 26
    private static let detachFilter: Int32 = 27
    private static let descriptors: Range<Int32> = 0..<4096

    private let port: Int
    private let sockets: [Int32]

    init(port: Int) throws {
        self.port = port
        sockets = Self.descriptors.filter { descriptor in Self.port { getsockname(descriptor, $0, $1) } == port }
        // A `sock_fprog` of one instruction, BPF_RET with the value 0.
        let instruction: [UInt16] = [6, 0, 0, 0]
        for socket in sockets {
            let result = instruction.withUnsafeBytes { bytes in
                let program: [UInt] = [1, UInt(bitPattern: bytes.baseAddress)]
                return setsockopt(socket, SOL_SOCKET, Self.attachFilter, program, socklen_t(2 * MemoryLayout<UInt>.size))
            }
            try #require(result == 0)
        }
    }

    /// How many connections to the port have stalled.
    var stalledClientCount: Int {
        Self.descriptors.count { descriptor in
            guard Self.port(from: { getpeername(descriptor, $0, $1) }) == port else { return false }
            var (info, length) = (tcp_info(), socklen_t(MemoryLayout<tcp_info>.size))
            return getsockopt(descriptor, Int32(IPPROTO_TCP), TCP_INFO, &info, &length) == 0 && info.isStalled
        }
    }

    /// The connections that existed before stay silent.
    func admitNewConnections() throws {
        let listener = try #require(sockets.first(where: Self.isListening))
        var unused: Int32 = 0
        let result = setsockopt(listener, SOL_SOCKET, Self.detachFilter, &unused, socklen_t(MemoryLayout<Int32>.size))
        try #require(result == 0)
    }

    private static func isListening(_ socket: Int32) -> Bool {
        var (value, length) = (Int32(0), socklen_t(MemoryLayout<Int32>.size))
        return getsockopt(socket, SOL_SOCKET, SO_ACCEPTCONN, &value, &length) == 0 && value != 0
    }

    /// The port of an address on 127.0.0.1; nil for any other.
    private static func port(from read: (UnsafeMutablePointer<sockaddr>, UnsafeMutablePointer<socklen_t>) -> Int32) -> Int? {
        var (address, length) = (sockaddr_in(), socklen_t(MemoryLayout<sockaddr_in>.size))
        let result = withUnsafeMutablePointer(to: &address) { $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { read($0, &length) } }
        guard result == 0, address.sin_family == sa_family_t(AF_INET), address.sin_addr.s_addr == inet_addr("127.0.0.1") else { return nil }
        return Int(in_port_t(bigEndian: address.sin_port))
    }
}
