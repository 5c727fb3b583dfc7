import ClusterModel
import Glibc
import Host

/// A listening socket of the proxy. It is opened by the daemon and handed from one proxy process to the next.
package struct Listener: Sendable {
    package let descriptor: Int32
    package let portType: PortType
    package let endpoint: Endpoint

    init?(descriptor: Int32, portType: PortType) {
        guard let endpoint = Endpoint(boundTo: descriptor) else { return nil }
        self.descriptor = descriptor
        self.portType = portType
        self.endpoint = endpoint
    }

    /// Opens both ports on every host. Each of `existing` is returned or closed.
    ///
    /// - Throws: `io` when a port cannot be opened; none is left open then.
    package static func open(_ settings: ProxySettings, reusing existing: [Listener] = []) throws(BastionError) -> [Listener] {
        let hosts: [IPHost] = settings.bindHosts.compactMap { IPHost($0) }
        var unused: [Listener] = existing.filter { hosts.contains($0.endpoint.host) }
        // A wildcard address and a specific one exclude each other.
        for listener in existing where !hosts.contains(listener.endpoint.host) { close(listener.descriptor) }
        var listeners: [Listener] = []
        defer { for listener in unused { close(listener.descriptor) } }
        for portType in PortType.allCases {
            var port: Int = settings.port(portType)
            for host in settings.bindHosts {
                let endpoint: Endpoint? = IPHost(host).map { Endpoint(host: $0, port: port) }
                let reused: Int32? = unused.firstIndex { $0.endpoint == endpoint }.map { unused.remove(at: $0).descriptor }
                guard let descriptor = reused ?? endpoint.flatMap(listen),
                    let listener = Listener(descriptor: descriptor, portType: portType)
                else {
                    unused += listeners
                    throw BastionError(
                        .io, "could not open proxy port \(settings.port(portType)) (\(portType.rawValue)) on \"\(host)\"",
                        detail: endpoint == nil ? "it is not an IP address" : lastError, hint: "`ss -ltnp` shows what uses the port")
                }
                listeners.append(listener)
                port = listener.endpoint.port
            }
        }
        return listeners
    }

    private static var lastError: String { SystemError.last.text }

    private static func listen(on endpoint: Endpoint) -> Int32? {
        let descriptor: Int32 = endpoint.socketAddress.makeSocket()
        guard descriptor >= 0 else { return nil }
        SocketOptions.set(descriptor, level: SOL_SOCKET, name: SO_REUSEADDR, to: 1)
        // "::" must not take the IPv4 port from "0.0.0.0".
        if endpoint.host.isIPv6 { SocketOptions.set(descriptor, level: IPPROTO_IPV6, name: IPV6_V6ONLY, to: 1) }
        // Accepted sockets inherit these, which saves system calls for each client.
        SocketOptions.disableNagle(descriptor)
        SocketOptions.set(descriptor, level: SOL_SOCKET, name: SO_KEEPALIVE, to: 1)
        if endpoint.socketAddress.withPointer({ bind(descriptor, $0, $1) }) == 0, Glibc.listen(descriptor, 4_096) == 0 { return descriptor }
        close(descriptor)
        return nil
    }

    /// PX8: whether a connection to `server` would arrive at this socket.
    func accepts(_ server: Endpoint) -> Bool {
        guard server.port == endpoint.port else { return false }
        return server.host == endpoint.host || (endpoint.host.isWildcard && (server.host.isLoopback || server.sourceAddress == server.host))
    }
}
