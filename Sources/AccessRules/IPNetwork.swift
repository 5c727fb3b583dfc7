import ClusterModel

/// An address and a mask. PostgreSQL also accepts masks whose bits are not contiguous.
package struct IPNetwork: Sendable, Hashable, Codable, CustomStringConvertible {
    /// Without the bits outside the mask.
    private let address: [UInt8]
    let mask: [UInt8]

    static let loopback: [IPNetwork] = ["127.0.0.0/8", "::1"].compactMap { IPNetwork($0) }

    package init?(address: [UInt8], mask: [UInt8]) {
        guard address.count == mask.count, address.count == 4 || address.count == 16 else { return nil }
        self.address = zip(address, mask).map { $0 & $1 }
        self.mask = mask
    }

    package init(host: IPHost) {
        address = host.bytes
        mask = host.bytes.map { _ in 0xFF }
    }

    init?(address: [UInt8], prefix: Int) {
        guard (0...address.count * 8).contains(prefix) else { return nil }
        self.init(address: address, mask: address.indices.map { ~(0xFF >> min(8, max(0, prefix - $0 * 8))) })
    }

    /// CIDR notation, or a bare address.
    package init?(_ text: String) {
        let parts: [Substring] = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        guard let bytes = AddressText.bytes(of: parts[0]),
            let prefix = parts.count == 1 ? bytes.count * 8 : AddressText.number(parts[1], radix: 10).map({ Int($0) })
        else { return nil }
        let isMapped: Bool = bytes.count == 16 && bytes.starts(with: IPHost.mappedPrefix) && prefix >= 96
        self.init(address: isMapped ? Array(bytes.suffix(4)) : bytes, prefix: isMapped ? prefix - 96 : prefix)
    }

    package func contains(_ host: IPHost) -> Bool { contains(bytes: host.bytes) }

    private func contains(bytes: [UInt8]) -> Bool {
        bytes.count == address.count && address.indices.allSatisfy { bytes[$0] & mask[$0] == address[$0] }
    }

    func contains(network other: IPNetwork) -> Bool {
        contains(bytes: other.address) && mask.indices.allSatisfy { mask[$0] & ~other.mask[$0] == 0 }
    }

    func intersection(_ other: IPNetwork) -> IPNetwork? {
        guard address.count == other.address.count,
            address.indices.allSatisfy({ (address[$0] ^ other.address[$0]) & mask[$0] & other.mask[$0] == 0 })
        else { return nil }
        return IPNetwork(address: zip(address, other.address).map { $0 | $1 }, mask: zip(mask, other.mask).map { $0 | $1 })
    }

    /// The network with another mask; nil if that is of the other address family.
    func applying(mask: [UInt8]) -> IPNetwork? { IPNetwork(address: address, mask: mask) }

    var isLoopback: Bool { IPNetwork.loopback.contains { $0.contains(network: self) } }

    var maskBitCount: Int { mask.reduce(0) { $0 + $1.nonzeroBitCount } }

    /// The length of the mask; nil if its bits are not contiguous.
    var prefix: Int? { IPNetwork(address: address, prefix: maskBitCount) == self ? maskBitCount : nil }

    var firstHost: IPHost? { IPHost(bytes: address) }

    /// As `pg_hba.conf` takes it: CIDR notation where there is one, else the address and the mask.
    package var description: String {
        AddressText.text(of: address) + (prefix.map { "/\($0)" } ?? " " + AddressText.text(of: mask))
    }
}

/// One address of a server's machine. They decide what `samehost` and `samenet` mean.
package struct InterfaceAddress: Sendable, Hashable {
    let host: IPHost
    let network: IPNetwork

    package init?(address: [UInt8], mask: [UInt8]) {
        guard let host = IPHost(bytes: address), let network = IPNetwork(address: address, mask: mask) else { return nil }
        self.host = host
        // PostgreSQL takes an empty mask for a full one.
        self.network = mask.allSatisfy { $0 == 0 } ? IPNetwork(host: host) : network
    }

    /// What every machine has.
    package static let loopback: [InterfaceAddress] = [
        InterfaceAddress(address: [127, 0, 0, 1], mask: [255, 0, 0, 0]),
        InterfaceAddress(address: [UInt8](repeating: 0, count: 15) + [1], mask: [UInt8](repeating: 0xFF, count: 16)),
    ].compactMap { $0 }
}
