import Glibc
import PostgresTestKit
import Testing

/// What an administrator types to isolate a host. Needs root.
@Suite(.serialized) struct LostRouteTests {
    @Test func `a null route to the peer ends a TCP session as a lost connection`() throws {
        let wire = try Wire()
        defer { wire.remove() }
        let listener = socket(AF_INET6, CInt(SOCK_STREAM.rawValue), 0)
        defer { close(listener) }
        var place = sockaddr_in6()
        place.sin6_family = sa_family_t(AF_INET6)
        #expect(inet_pton(AF_INET6, "fd77::1", &place.sin6_addr) == 1)
        var size = socklen_t(MemoryLayout<sockaddr_in6>.size)
        try withUnsafeMutablePointer(to: &place) { pointer in
            try pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { address in
                try #require(bind(listener, address, size) == 0 && listen(listener, 1) == 0 && getsockname(listener, address, &size) == 0)
            }
        }
        let port = UInt16(bigEndian: place.sin6_port)
        let peer = TestProcess.start(
            ["/usr/bin/nsenter", "-t", "\(wire.hostPID)", "-n", "/bin/sh", "-c", "sleep 60 | nc fd77::1 \(port)"],
            environment: Wire.environment)
        defer {
            // The whole group: the shell and what it started.
            kill(-peer.pid, SIGKILL)
            _ = peer.waitForExit()
        }
        let session = accept(listener, nil, nil)
        try #require(session >= 0)
        defer { close(session) }
        var patience: CInt = 500
        setsockopt(session, CInt(IPPROTO_TCP), TCP_USER_TIMEOUT, &patience, socklen_t(MemoryLayout<CInt>.size))
        try Wire.run("ip -6 route add blackhole fd77::2/128")
        defer { _ = TestProcess.run(["/bin/sh", "-c", "ip -6 route del blackhole fd77::2/128"], environment: Wire.environment) }
        #expect(write(session, "x", 1) == 1)
        var wait = pollfd(fd: session, events: Int16(POLLIN), revents: 0)
        #expect(poll(&wait, 1, 10_000) == 1)
        var byte: UInt8 = 0
        let count = read(session, &byte, 1)
        let code = errno
        #expect(count == -1 && code == ECONNRESET, "\(count), \(String(cString: strerror(code)))")
    }
}
