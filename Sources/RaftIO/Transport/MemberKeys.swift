import Secrecy
import Synchronization

/// What the members of a cluster prove to each other: the secret that all of them have in their configurations.
package struct MemberKeys: Sendable, Hashable {
    /// The first one is shown to others; all are believed.
    let all: [SharedKey]

    /// Slow on purpose, about 50 ms for each secret that is new to this process.
    ///
    /// - Parameter previous: Valid beside `secret` while it is being changed from node to node.
    package init(secret: [UInt8], previous: [UInt8]? = nil) {
        all = [MemberKeys.key(secret)] + (previous.map { [MemberKeys.key($0)] } ?? [])
    }

    /// - Parameter secrets: The first one is shown to others.
    /// - Returns: nil without any.
    package init?(secrets: [[UInt8]]) {
        guard !secrets.isEmpty else { return nil }
        all = secrets.map(MemberKeys.key)
    }

    /// Each transport asks for the same keys at its start, and again with every reload. Limit: the newest four are remembered.
    private static let known = Mutex<[(secret: [UInt8], key: SharedKey)]>([])

    private static func key(_ secret: [UInt8]) -> SharedKey {
        if let known = known.withLock({ $0.first { $0.secret == secret }?.key }) { return known }
        let key = SharedKey(secret: secret)
        known.withLock { $0 = ($0 + [(secret, key)]).suffix(4) }
        return key
    }
}

/// From whom connections are taken that prove nothing, as the program spoke them before there were keys. Unless they are refused this
/// machine's own are always taken.
package enum PlainConnections: Sendable, Hashable {
    case refused
    /// From the addresses of the members.
    case fromMembers
    /// From everybody who comes first, as long as this node has no secret itself: it waits to be added.
    case toJoin
}
