import ClusterModel
import Operations

/// The words of `node.tag` as a runbook gives them: `nofailover=true`, `nofailover-`.
struct TagWords {
    /// A removed tag has what its node's file says; a plan takes that for nothing.
    private var words: [(tag: NodeTag, text: String?)] = []

    init(_ call: OperationInvocation) {
        for word in call.list("tags") {
            if let (name, value) = NodeTag.parts(of: word), let tag = NodeTag(rawValue: name) { words.append((tag, value)) }
        }
    }

    /// By the names of the state document.
    var values: [(String, JSONValue)] { words.map { ($0.tag.rawValue, TagWords.value($0.tag, $0.text ?? $0.tag.usual)) } }

    /// Whether the node has what is set; whether a removed tag was ever set, its document does not tell.
    func areSo(_ node: StatePlace?) -> Bool {
        guard let node, !words.isEmpty else { return false }
        return words.allSatisfy { tag, text in
            guard let text else { return false }
            return (node.find("tags.\(tag.rawValue)") ?? .null) == TagWords.value(tag, text)
        }
    }

    /// What takes the words back; nil: nothing was set.
    var undone: JSONValue? {
        let set = words.filter { $0.text != nil }.map { JSONValue.string($0.tag.rawValue + "-") }
        return set.isEmpty ? nil : .array(set)
    }

    private static func value(_ tag: NodeTag, _ text: String) -> JSONValue {
        switch tag {
        case .nofailover, .nosync, .noloadbalance, .clonefrom: .bool(text == "true")
        case .nostream: text == "true" ? .bool(true) : .null
        case .failoverPriority, .syncPriority: .number(text)
        case .replicatefrom: text.isEmpty ? .null : .string(text)
        }
    }
}
