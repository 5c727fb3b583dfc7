import ClusterModel
import Host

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
        IPHost(address).map { IPSocketAddress(host: $0, port: 0).probeBind() == nil } ?? false
    }
}
