import AccessRules
import CLinux
import ClusterModel
import Dispatch
import Glibc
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
            let endpoints: [Endpoint] = Resolver.addresses(of: backend.host).map { Endpoint(host: $0, port: backend.port) }
            self.cache.withLock { $0[backend] = Entry(endpoints: endpoints, expiresAt: .now + Resolver.cacheTime) }
            reply(endpoints)
        }
    }

    /// The name of a client as PostgreSQL finds it for `pg_hba.conf`: a reverse lookup that a forward lookup confirms; else "".
    func hostName(of host: IPHost, on loop: ProxyLoop, then: @escaping (String) -> Void) {
        let reply: @Sendable (String) -> Void = loop.callback(then)
        DispatchQueue.global().async {
            var buffer: [CChar] = [CChar](repeating: 0, count: 1025)
            let status: Int32 = Endpoint(host: host, port: 0).withSocketAddress { getnameinfo($0, $1, &buffer, 1025, nil, 0, NI_NAMEREQD) }
            let name: String = String(decoding: buffer.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
            reply(status == 0 && Resolver.addresses(of: name).contains(host) ? name : "")
        }
    }

    /// It blocks.
    package static func addresses(of name: String) -> [IPHost] {
        var hints: addrinfo = addrinfo()
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var found: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(name, nil, &hints, &found) == 0, let first = found else { return [] }
        defer { freeaddrinfo(first) }
        return sequence(first: first) { $0.pointee.ai_next }.compactMap { Endpoint($0.pointee.ai_addr)?.host }
    }
}
