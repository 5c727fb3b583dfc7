import CLinux
import ClusterModel
import Glibc
import Host

/// An IP address with a port, and its form for the kernel.
package struct Endpoint: Sendable, Hashable, Codable {
    package var host: IPHost
    package var port: Int

    package init(host: IPHost, port: Int) {
        self.host = host
        self.port = port
    }

    init?(_ address: UnsafeRawPointer) {
        guard let host = IPHost(socketAddress: address) else { return nil }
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

    var socketAddress: IPSocketAddress { IPSocketAddress(host: host, port: port) }

    /// The address from which this machine reaches the endpoint. Connecting a UDP socket sends nothing.
    var sourceAddress: IPHost? {
        let descriptor: Int32 = socketAddress.makeSocket(type: SOCK_DGRAM)
        guard descriptor >= 0 else { return nil }
        defer { close(descriptor) }
        return socketAddress.withPointer({ connect(descriptor, $0, $1) }) == 0 ? Endpoint(boundTo: descriptor)?.host : nil
    }
}
