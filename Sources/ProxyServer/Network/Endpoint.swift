import AccessRules
import CLinux
import Glibc

/// An IP address with a port, and its form for the kernel.
package struct Endpoint: Sendable, Hashable, Codable {
    package var host: IPHost
    package var port: Int

    package init(host: IPHost, port: Int) {
        self.host = host
        self.port = port
    }

    init?(_ address: UnsafeRawPointer) {
        let isIPv4: Bool = address.loadUnaligned(as: sa_family_t.self) == AF_INET
        let bytes: UnsafeRawBufferPointer = UnsafeRawBufferPointer(start: address + (isIPv4 ? 4 : 8), count: isIPv4 ? 4 : 16)
        guard let host = IPHost(bytes: Array(bytes)) else { return nil }
        self.init(host: host, port: Int(UInt16(bigEndian: address.loadUnaligned(fromByteOffset: 2, as: UInt16.self))))
    }

    /// The local end of a socket.
    init?(boundTo descriptor: Int32) {
        var storage: sockaddr_storage = sockaddr_storage()
        var length: socklen_t = socklen_t(MemoryLayout<sockaddr_storage>.size)
        let found: Endpoint? = withUnsafeMutablePointer(to: &storage) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { getsockname(descriptor, $0, &length) == 0 ? Endpoint($0) : nil }
        }
        guard let found else { return nil }
        self = found
    }

    var isIPv4: Bool { host.bytes.count == 4 }
    var isWildcard: Bool { host.bytes.allSatisfy { $0 == 0 } }

    /// A non-blocking socket of this address family; negative with `errno` set if there is none.
    func makeSocket(type: __socket_type = SOCK_STREAM) -> Int32 {
        socket(isIPv4 ? AF_INET : AF_INET6, Int32(type.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue), 0)
    }

    func withSocketAddress<Result>(_ body: (UnsafePointer<sockaddr>, socklen_t) -> Result) -> Result {
        var storage: sockaddr_storage = sockaddr_storage()
        withUnsafeMutableBytes(of: &storage) { bytes in
            bytes.storeBytes(of: sa_family_t(isIPv4 ? AF_INET : AF_INET6), as: sa_family_t.self)
            bytes.storeBytes(of: UInt16(truncatingIfNeeded: port).bigEndian, toByteOffset: 2, as: UInt16.self)
            UnsafeMutableRawBufferPointer(rebasing: bytes[(isIPv4 ? 4 : 8)...]).copyBytes(from: host.bytes)
        }
        let length: socklen_t = socklen_t(isIPv4 ? MemoryLayout<sockaddr_in>.size : MemoryLayout<sockaddr_in6>.size)
        return withUnsafePointer(to: &storage) { $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { body($0, length) } }
    }

    /// The address from which this machine reaches the endpoint. Connecting a UDP socket sends nothing.
    var sourceAddress: IPHost? {
        let descriptor: Int32 = makeSocket(type: SOCK_DGRAM)
        guard descriptor >= 0 else { return nil }
        defer { close(descriptor) }
        return withSocketAddress({ connect(descriptor, $0, $1) }) == 0 ? Endpoint(boundTo: descriptor)?.host : nil
    }
}
