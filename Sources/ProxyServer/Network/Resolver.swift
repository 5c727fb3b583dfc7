import CLinux
import ClusterModel
import Dispatch
import Glibc
import Host
import Synchronization

/// Looks up names off the event loops.
package final class Resolver: Sendable {
    private struct Entry {
        var endpoints: [Endpoint]
        /// nil for an IP address.
        var expiresAt: ContinuousClock.Instant?
    }

    private static let cacheTime: Duration = .seconds(2)
    private let cache: Mutex<[RoutingTable.Backend: Entry]> = Mutex([:])
    private let sources: Mutex<[Endpoint: (address: IPHost, expiresAt: ContinuousClock.Instant)]> = Mutex([:])

    /// `Endpoint.sourceAddress`, without its four system calls for every session.
    func sourceAddress(towards server: Endpoint) -> IPHost? {
        if let known = sources.withLock({ $0[server] }), known.expiresAt > .now { return known.address }
        let address: IPHost? = server.sourceAddress
        sources.withLock { $0[server] = address.map { ($0, .now + Resolver.cacheTime) } }
        return address
    }

    /// Calls `then` on `loop`: at once for an IP address or a recent name. The list is empty if the name is unknown.
    func resolve(_ backend: RoutingTable.Backend, on loop: ProxyLoop, then: @escaping ([Endpoint]) -> Void) {
        if let entry = cache.withLock({ $0[backend] }), entry.expiresAt.map({ $0 > .now }) ?? true { return then(entry.endpoints) }
        if let host = IPHost(backend.host) {
            let endpoints: [Endpoint] = [Endpoint(host: host, port: backend.port)]
            cache.withLock { $0[backend] = Entry(endpoints: endpoints) }
            return then(endpoints)
        }
        let reply: @Sendable ([Endpoint]) -> Void = loop.callback(then)
        DispatchQueue.global().async {
            let hosts: [IPHost] = IPSocketAddress.resolve(backend.host).compactMap(\.host)
            let endpoints: [Endpoint] = hosts.map { Endpoint(host: $0, port: backend.port) }
            self.cache.withLock { $0[backend] = Entry(endpoints: endpoints, expiresAt: .now + Resolver.cacheTime) }
            reply(endpoints)
        }
    }

    /// The name of a client as PostgreSQL finds it for `pg_hba.conf`: a reverse lookup that a forward lookup confirms; else "".
    func hostName(of host: IPHost, on loop: ProxyLoop, then: @escaping (String) -> Void) {
        let reply: @Sendable (String) -> Void = loop.callback(then)
        DispatchQueue.global().async {
            var buffer: [CChar] = [CChar](repeating: 0, count: 1025)
            let status: Int32 = IPSocketAddress(host: host, port: 0).withPointer { getnameinfo($0, $1, &buffer, 1025, nil, 0, NI_NAMEREQD) }
            let name: String = String(decoding: buffer.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
            reply(status == 0 && IPSocketAddress.resolve(name).contains { $0.host == host } ? name : "")
        }
    }
}
