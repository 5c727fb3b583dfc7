import ClusterModel
import Digests

/// The lines that let PostgreSQL judge a client whose TLS passes through the proxies by that client's own rules (decision 0072).
///
/// Each network that a rule for client certificates or GSSAPI touches gets a loopback address as its stand-in, with copies of that
/// network's rules. The proxy on the server's node connects from it.
struct StandInRules {
    /// Limit: the clients of further networks pass through only if the members' addresses serve them.
    private static let networkLimit: Int = 256
    private static let prefix: [UInt8] = [127, 183]

    private let rules: [AccessRule]
    /// The narrowest first.
    private let networks: [(network: IPNetwork, standIn: IPHost)]

    init(rules all: [AccessRule]) {
        rules = all.filter { $0.origin == .operator && $0.scope.kind != .local }
        let covered: Set<IPNetwork> = Set(rules.filter(\.needsOwnConnection).flatMap(\.address.certainNetworks))
        let parts: Set<IPNetwork> = Set(
            rules.flatMap(\.address.certainNetworks).flatMap { network in covered.compactMap(network.intersection) })
        // The address follows from the network alone, so that it keeps its meaning while the rules change.
        let byStandIn: [IPHost?: [IPNetwork]] = Dictionary(grouping: parts) { network in
            let digits: String = SHA256.hex(network.description)
            let number: UInt16 = UInt16(digits.prefix(4), radix: 16) ?? 0
            return IPHost(bytes: Self.prefix + [UInt8(number >> 8), UInt8(number & 0xFF)])
        }
        let unique: [(network: IPNetwork, standIn: IPHost)] = byStandIn.compactMap { standIn, networks in
            networks.count == 1 ? standIn.map { (networks[0], $0) } : nil
        }
        networks = Array(
            unique.sorted { ($1.network.maskBitCount, $0.network.description) < ($0.network.maskBitCount, $1.network.description) }
                .prefix(Self.networkLimit))
    }

    func standIn(for client: IPHost) -> IPHost? { networks.first { $0.network.contains(client) }?.standIn }

    var lines: [String] {
        networks.flatMap { network, standIn -> [String] in
            let address: RuleAddress = .network(IPNetwork(host: standIn))
            let copies: [AccessRule] = rules.filter { $0.address.contains(.network(network)) }.map { rule in
                var copy: AccessRule = rule.moved(to: address)
                // `ident` would identify the proxy's own account, and every local account can connect from a stand-in address.
                if copy.method == "ident" || copy.strength == .trust { (copy.method, copy.options) = ("reject", []) }
                return copy
            }
            return copies.map(\.written) + ["host all,replication all \(address.written) reject"]
        }
    }
}

extension RuleAddress {
    /// None for a host name.
    var certainNetworks: [IPNetwork] { self == .all ? ["0.0.0.0/0", "::/0"].compactMap { IPNetwork($0) } : networks ?? [] }
}
