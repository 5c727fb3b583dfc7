import Glibc

/// Where members and clients find a node, from the address it is reached by.
enum ListenHosts {
    /// - Parameter canBind: Whether this machine has an address.
    static func of(_ address: String, canBind: (String) -> Bool = hasIPv6) -> [String] {
        guard isLoopback(address) else { return ["0.0.0.0"] + ["::"].filter(canBind) }
        // Clients take `localhost` for either, most of them for `::1` first. Other addresses of 127.0.0.0/8 may be other nodes.
        guard ["127.0.0.1", "::1", "localhost"].contains(address) else { return [address] }
        return ["127.0.0.1"] + ["::1"].filter { $0 == address || canBind($0) }
    }

    static func isLoopback(_ address: String) -> Bool {
        address.hasPrefix("127.") || address == "::1" || address == "localhost"
    }

    /// False where IPv6 is switched off.
    private static func hasIPv6(_ address: String) -> Bool {
        let handle = socket(AF_INET6, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
        guard handle >= 0 else { return false }
        defer { close(handle) }
        var wanted = sockaddr_in6()
        wanted.sin6_family = sa_family_t(AF_INET6)
        guard inet_pton(AF_INET6, address, &wanted.sin6_addr) == 1 else { return false }
        return withUnsafePointer(to: &wanted) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(handle, $0, socklen_t(MemoryLayout<sockaddr_in6>.size)) == 0
            }
        }
    }
}
