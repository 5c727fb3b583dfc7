import ClusterModel
import Glibc

/// An IP address and a port in the form that the kernel takes.
package struct IPSocketAddress {
    private var storage: sockaddr_storage = sockaddr_storage()

    package init(host: IPHost, port: Int) {
        withUnsafeMutableBytes(of: &storage) { bytes in
            bytes.storeBytes(of: sa_family_t(host.isIPv6 ? AF_INET6 : AF_INET), as: sa_family_t.self)
            bytes.storeBytes(of: UInt16(truncatingIfNeeded: port).bigEndian, toByteOffset: 2, as: UInt16.self)
            UnsafeMutableRawBufferPointer(rebasing: bytes[(host.isIPv6 ? 8 : 4)...]).copyBytes(from: host.bytes)
        }
    }

    private init(_ entry: addrinfo) {
        let address = UnsafeRawBufferPointer(start: entry.ai_addr, count: Int(entry.ai_addrlen))
        withUnsafeMutableBytes(of: &storage) { $0.copyMemory(from: address) }
    }

    /// The addresses of a host name or IP address, the preferred one first; none if the name is unknown. It blocks.
    package static func resolve(_ name: String, port: Int = 0) -> [IPSocketAddress] {
        var hints = addrinfo()
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var found: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(name, "\(port)", &hints, &found) == 0, let found else { return [] }
        defer { freeaddrinfo(found) }
        return sequence(first: found.pointee) { $0.ai_next?.pointee }.map { IPSocketAddress($0) }
    }

    package var host: IPHost? { withPointer { address, _ in IPHost(socketAddress: address) } }

    /// A non-blocking socket of this address family; negative with `errno` set if there is none.
    package func makeSocket(type: __socket_type = SOCK_STREAM) -> Int32 {
        socket(Int32(storage.ss_family), Int32(type.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue), 0)
    }

    package func withPointer<Result>(_ body: (UnsafePointer<sockaddr>, socklen_t) -> Result) -> Result {
        let length = socklen_t(storage.ss_family == AF_INET ? MemoryLayout<sockaddr_in>.size : MemoryLayout<sockaddr_in6>.size)
        return withUnsafePointer(to: storage) { $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { body($0, length) } }
    }

    /// Why a server could not bind to this address now; nil if it could. A connection that lingers from before does not count.
    package func probeBind() -> SystemError? {
        let descriptor = makeSocket()
        guard descriptor >= 0 else { return .last }
        defer { close(descriptor) }
        var one: Int32 = 1
        setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &one, socklen_t(MemoryLayout<Int32>.size))
        return withPointer { bind(descriptor, $0, $1) == 0 ? nil : SystemError.last }
    }
}

extension IPHost {
    /// - Parameter address: A `sockaddr_in` or `sockaddr_in6`.
    package init?(socketAddress address: UnsafeRawPointer) {
        let isIPv4 = address.loadUnaligned(as: sa_family_t.self) == AF_INET
        self.init(bytes: Array(UnsafeRawBufferPointer(start: address + (isIPv4 ? 4 : 8), count: isIPv4 ? 4 : 16)))
    }
}
