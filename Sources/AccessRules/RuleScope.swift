import ClusterModel

/// The sessions that a rule is for, whatever their address.
struct RuleScope: Sendable, Hashable, Codable {
    enum Transport: CaseIterable { case plain, tls, gss }

    enum Kind: String, Sendable, Codable {
        case local, host, hostssl, hostnossl, hostgssenc, hostnogssenc

        func includes(_ transport: Transport) -> Bool {
            switch self {
            case .local: false
            case .host: true
            case .hostssl: transport == .tls
            case .hostnossl: transport != .tls
            case .hostgssenc: transport == .gss
            case .hostnogssenc: transport != .gss
            }
        }
    }

    var kind: Kind
    var databases: [RuleName]
    var users: [RuleName]

    /// True only if it is certain that every session of `other` is one of these.
    func contains(_ other: RuleScope) -> Bool {
        Transport.allCases.allSatisfy { kind.includes($0) || !other.kind.includes($0) }
            && other.databases.allSatisfy { name in databases.contains { $0.contains(name) } }
            && other.users.allSatisfy { name in users.contains { $0.contains(name) } }
    }

    /// False only if it is certain that they have no session in common.
    func mayOverlap(_ other: RuleScope) -> Bool {
        Transport.allCases.contains { kind.includes($0) && other.kind.includes($0) }
            && other.databases.contains { name in databases.contains { $0.mayOverlap(name) } }
            && other.users.contains { name in users.contains { $0.mayOverlap(name) } }
    }
}

/// One entry of a rule's database or user field.
enum RuleName: Sendable, Hashable, Codable {
    /// As a database, it does not include physical replication.
    case all
    case sameUser
    case sameRole
    case replication
    case literal(String)
    case members(of: String)
    case pattern(NamePattern)

    var written: String {
        switch self {
        case .all: "all"
        case .sameUser: "sameuser"
        case .sameRole: "samerole"
        case .replication: "replication"
        case .literal(let name): AuthFile.quoted(name)
        case .members(let role): "+" + AuthFile.quoted(role)
        case .pattern(let pattern): AuthFile.quoted("/" + pattern.text)
        }
    }

    func contains(_ other: RuleName) -> Bool {
        switch (self, other) {
        case (.all, _): other != .replication
        case (.pattern(let pattern), .literal(let name)): pattern.matches(Array(name.utf8)) == true
        default: written.utf8.elementsEqual(other.written.utf8)
        }
    }

    func mayOverlap(_ other: RuleName) -> Bool {
        switch (self, other) {
        case (.replication, _), (_, .replication), (.literal, .literal): self == other
        case (.pattern(let pattern), .literal(let name)), (.literal(let name), .pattern(let pattern)):
            pattern.matches(Array(name.utf8)) != false
        default: true
        }
    }
}

/// A rule's address field.
enum RuleAddress: Sendable, Hashable, Codable {
    case all
    case network(IPNetwork)
    /// `samehost` or `samenet`, and what it stands for on the server's machine.
    case local(keyword: String, networks: [IPNetwork])
    /// A leading dot makes it a suffix.
    case hostName(String)

    /// An IP address, a network or a host name.
    init(member: String) { self = IPNetwork(member).map { .network($0) } ?? .hostName(member) }

    var written: String {
        switch self {
        case .all: "all"
        case .network(let network): network.description
        case .local(let keyword, _): keyword
        case .hostName(let name): AuthFile.quoted(name)
        }
    }

    var networks: [IPNetwork]? {
        switch self {
        case .network(let network): [network]
        case .local(_, let networks): networks
        case .all, .hostName: nil
        }
    }

    var isLoopback: Bool {
        if case .network(let network) = self { network.isLoopback } else { self == .hostName("localhost") }
    }

    /// - Parameter name: As `LoginAttempt.hostName`.
    /// - Returns: nil if that depends on a name that was not looked up.
    func matches(_ host: IPHost, name: String?) -> Bool? {
        switch self {
        case .all: true
        case .network(let network): network.contains(host)
        case .local(_, let networks): networks.contains { $0.contains(host) }
        case .hostName(let wanted):
            name.map { $0.lowercased() }.map { name in
                !name.isEmpty && (wanted.hasPrefix(".") ? name.hasSuffix(wanted.lowercased()) : name == wanted.lowercased())
            }
        }
    }

    /// True only if it is certain.
    func contains(_ other: RuleAddress) -> Bool {
        guard self != .all, self != other else { return true }
        guard let networks, let inner = other.networks else { return false }
        return inner.allSatisfy { network in networks.contains { $0.contains(network: network) } }
    }

    /// - Returns: nil if it depends on host names.
    func intersection(_ other: RuleAddress) -> [RuleAddress]? {
        if contains(other) { return [other] }
        if other.contains(self) { return [self] }
        guard let networks, let others = other.networks else { return nil }
        return networks.flatMap { network in others.compactMap { network.intersection($0) } }.map { .network($0) }
    }
}
