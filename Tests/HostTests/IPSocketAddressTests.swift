import ClusterModel
import Glibc
import Host
import Testing

@Suite struct IPSocketAddressTests {
    @Test(arguments: ["127.0.0.1", "::1", "192.0.2.8", "2001:db8::1"])
    func `an IP address resolves to itself, with its port`(text: String) throws {
        let host = try #require(IPHost(text))
        let resolved = IPSocketAddress.resolve(text, port: 5432)
        #expect(resolved.map(\.host) == [host])
        #expect(resolved.map(bytes) == [bytes(of: IPSocketAddress(host: host, port: 5432))])
    }

    @Test func `a name resolves to its addresses`() {
        #expect(IPSocketAddress.resolve("localhost").map(\.host).contains(.loopback))
    }

    @Test func `a port is in use while a server listens on it`() {
        let unused = IPSocketAddress(host: .loopback, port: 0)
        #expect(unused.probeBind() == nil)
        let server = unused.makeSocket()
        defer { close(server) }
        #expect(unused.withPointer { bind(server, $0, $1) } == 0 && listen(server, 1) == 0)
        var bound = sockaddr()
        var length = socklen_t(MemoryLayout<sockaddr>.size)
        #expect(getsockname(server, &bound, &length) == 0)
        let port = Int(UInt8(bitPattern: bound.sa_data.0)) << 8 | Int(UInt8(bitPattern: bound.sa_data.1))
        #expect(IPSocketAddress(host: .loopback, port: port).probeBind()?.number == EADDRINUSE)
    }

    private func bytes(of address: IPSocketAddress) -> [UInt8] {
        address.withPointer { Array(UnsafeRawBufferPointer(start: $0, count: Int($1))) }
    }
}
