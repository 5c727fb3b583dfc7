import CLinux
import ClusterModel
import Glibc
import Host

/// What a new node is called and where the others find it, where nobody said so.
package enum OwnPlace {
    package static var shortHostName: String {
        var buffer = [CChar](repeating: 0, count: 256)
        gethostname(&buffer, buffer.count - 1)
        return text(buffer).prefix { $0 != "." }.lowercased()
    }

    /// The first part of the machine's name.
    package static func name() throws(BastionError) -> String {
        let name = shortHostName
        guard NodeName(name) != nil, name != "localhost" else {
            throw BastionError(.usage, "this machine is called \"\(name)\": name the node with --node")
        }
        return name
    }

    /// Whether an address or host name refers to this machine.
    package static func isLocal(_ host: String) -> Bool {
        IPSocketAddress.resolve(host).compactMap(\.host).contains { $0.isLoopback || own().contains($0.description) }
    }

    /// The address from which `member` is reached; without one the only address there is.
    package static func address(towards member: String?) throws(BastionError) -> String {
        if let member {
            var buffer = [CChar](repeating: 0, count: 128)
            guard pgb_address_towards(member, &buffer, buffer.count) == 0 else {
                throw BastionError(
                    .unavailable, "there is no route to \"\(member)\"", detail: SystemError.last.text,
                    hint: "give the address of this node with --address")
            }
            return text(buffer)
        }
        return try only(of: own())
    }

    package static func own() -> [String] {
        // Limit: some 90 addresses.
        var buffer = [CChar](repeating: 0, count: 4096)
        guard pgb_own_addresses(&buffer, buffer.count) == 0 else { return [] }
        return text(buffer).split(separator: " ").map(String.init)
    }

    private static func text(_ buffer: [CChar]) -> String {
        String(decoding: buffer.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    /// Of a machine with both kinds the IPv4 address counts.
    package static func only(of addresses: [String]) throws(BastionError) -> String {
        let fourth = addresses.filter { !$0.contains(":") }
        let candidates = fourth.isEmpty ? addresses : fourth
        guard let address = candidates.first, candidates.count == 1 else {
            throw BastionError(
                .usage,
                addresses.isEmpty
                    ? "this machine has no network address: specify one with --address"
                    : "this machine has several addresses: choose with --address, at which the other nodes reach it",
                detail: addresses.isEmpty ? nil : addresses.joined(separator: ", "))
        }
        return address
    }
}
