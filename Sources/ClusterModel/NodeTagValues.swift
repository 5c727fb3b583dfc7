/// What a node's part in the cluster can be, by the names that users of Patroni know.
package enum NodeTag: String, Sendable, Codable, Hashable, CaseIterable {
    case nofailover
    case failoverPriority = "failover_priority"
    case nosync
    case syncPriority = "sync_priority"
    case noloadbalance, clonefrom, replicatefrom, nostream

    /// 0 is never.
    package static let priorities = 0...1000

    /// What a value is, for people.
    package var expected: String {
        switch self {
        case .nofailover, .nosync, .noloadbalance, .clonefrom, .nostream: "true or false"
        case .failoverPriority, .syncPriority: "a whole number from \(NodeTag.priorities.lowerBound) to \(NodeTag.priorities.upperBound)"
        case .replicatefrom: "the name of a node, or nothing for the primary"
        }
    }

    /// `nofailover=true` and `nofailover-`, which has no value; nil: it is neither.
    package static func parts(of word: String) -> (name: String, value: String?)? {
        guard let equals = word.firstIndex(of: "=") else { return word.hasSuffix("-") ? (String(word.dropLast()), nil) : nil }
        return (String(word[..<equals]), String(word[word.index(after: equals)...]))
    }

    /// Of a node of which nothing is said.
    package var usual: String {
        switch self {
        case .nofailover, .nosync, .noloadbalance, .clonefrom, .nostream: "false"
        case .failoverPriority, .syncPriority: "1"
        case .replicatefrom: ""
        }
    }
}

/// What somebody says of a node's part: its configuration file, or a command. nil: nothing is said of that tag.
package struct NodeTagValues: Sendable, Codable, Hashable {
    /// It never takes over from another primary.
    package var nofailover: Bool?
    /// Of nodes that have the same, the higher one takes over; 0: never.
    package var failoverPriority: Int?
    /// No commit waits for it.
    package var nosync: Bool?
    /// Commits wait for nodes with the higher one; 0: never.
    package var syncPriority: Int?
    /// The replica port does not lead to it.
    package var noloadbalance: Bool?
    /// Others copy their data from it.
    package var clonefrom: Bool?
    /// The node that it streams from; empty: the primary.
    package var replicatefrom: String?
    /// It replays the WAL archive instead of streaming, which implies `nofailover` and `nosync`.
    package var nostream: Bool?
    /// The operator's own tags. They decide nothing, so they travel in reports and never enter the cluster state.
    package var custom: [String: String]?

    package init() {}

    /// As it would be written.
    package subscript(tag: NodeTag) -> String? {
        switch tag {
        case .nofailover: nofailover.map { "\($0)" }
        case .failoverPriority: failoverPriority.map { "\($0)" }
        case .nosync: nosync.map { "\($0)" }
        case .syncPriority: syncPriority.map { "\($0)" }
        case .noloadbalance: noloadbalance.map { "\($0)" }
        case .clonefrom: clonefrom.map { "\($0)" }
        case .replicatefrom: replicatefrom
        case .nostream: nostream.map { "\($0)" }
        }
    }

    /// - Parameter text: nil takes the value away.
    /// - Returns: false for a text that is no value of the tag.
    @discardableResult
    package mutating func set(_ tag: NodeTag, to text: String?) -> Bool {
        let flag = text == "true" ? true : text == "false" ? false : nil
        let digits = text.flatMap { $0.utf8.allSatisfy { (48...57).contains($0) } ? Int($0) : nil }
        let number = digits.flatMap { NodeTag.priorities.contains($0) ? $0 : nil }
        switch tag {
        case .nofailover: nofailover = flag
        case .failoverPriority: failoverPriority = number
        case .nosync: nosync = flag
        case .syncPriority: syncPriority = number
        case .noloadbalance: noloadbalance = flag
        case .clonefrom: clonefrom = flag
        case .replicatefrom: replicatefrom = text.flatMap { $0.isEmpty || NodeName.isValid($0) ? $0 : nil }
        case .nostream: nostream = flag
        }
        return text == nil || self[tag] != nil
    }

    /// Each tag as `other` says, else as this one does.
    package func overlaid(by other: NodeTagValues?) -> NodeTagValues {
        var result = self
        for tag in NodeTag.allCases { if let text = other?[tag] { result.set(tag, to: text) } }
        return result
    }

    /// What differs from a node of which nothing is said. As with Patroni a flag that is written wins over a priority of 0; nil: nothing
    /// differs.
    package var unusual: NodeTagValues? {
        var result = self
        if nofailover == false, failoverPriority == 0 { result.failoverPriority = nil }
        if nosync == false, syncPriority == 0 { result.syncPriority = nil }
        for tag in NodeTag.allCases where result[tag] == tag.usual { result.set(tag, to: nil) }
        return result == NodeTagValues() ? nil : result
    }

    /// The tags that the cluster state holds.
    package var replicated: NodeTagValues {
        var result: NodeTagValues = self
        result.custom = nil
        return result
    }

    /// By the flag, by a priority of 0, or by `nostream`.
    package var neverTakesOver: Bool { nofailover == true || failoverPriority == 0 || nostream == true }
    package var neverSynchronous: Bool { nosync == true || syncPriority == 0 || nostream == true }

    /// `nofailover=true sync_priority=50`
    package var text: String {
        let known: [String] = NodeTag.allCases.compactMap { tag in self[tag].map { "\(tag.rawValue)=\($0)" } }
        return (known + (custom ?? [:]).sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }).joined(separator: " ")
    }
}

/// The tags of one node as a view has them, by who said them.
package struct NodeTagsView: Sendable, Codable, Hashable {
    /// The node's configuration file.
    package var file: NodeTagValues?
    /// `node tag`; it wins over the file.
    package var ordered: NodeTagValues?
    package init(file: NodeTagValues?, ordered: NodeTagValues?) {
        self.file = file
        self.ordered = ordered
    }

    /// What counts and is not as usual; nil: everything is.
    package var unusual: NodeTagValues? { (file ?? NodeTagValues()).overlaid(by: ordered).unusual }
}
