import ClusterModel

/// The anchors of a document that was written for another program, and what its aliases and merge keys stand for.
///
/// - Source: YAML 1.1, "Merge Key Language-Independent Type".
struct YAMLAnchors {
    /// Limit: what all aliases together add to a document. A few lines of nested aliases could stand for gigabytes.
    static let maximumBytes: Int = 256 << 10
    /// What a value or key counts besides its text.
    private static let overheadBytes: Int = 16

    private var nodes: [String: YAMLNode] = [:]
    private var addedBytes: Int = 0
    /// How many were defined so far.
    private(set) var definitions: Int = 0
    /// The top-level keys in whose values one is defined.
    var sections: Set<String> = []

    mutating func define(name: String, as node: YAMLNode) {
        nodes[name] = node
        definitions += 1
    }

    /// - Parameter depth: Of the alias.
    mutating func resolve(name: String, depth: Int) throws(Refusal) -> YAMLNode {
        // Without the name: it may be a password that lacks its quotes.
        guard let node = nodes[name] else { throw Refusal(kind: .syntax, message: "this alias refers to no anchor that ends before it") }
        try count(node, depth: depth)
        return node
    }

    struct Refusal: Error {
        let kind: YAMLProblem.Kind
        let message: String
    }

    private mutating func count(_ node: YAMLNode, depth: Int) throws(Refusal) {
        let keys: [String] = node.entries?.map(\.key) ?? []
        addedBytes += ([node.text ?? ""] + keys).reduce(0) { $0 + $1.utf8.count + Self.overheadBytes }
        guard addedBytes <= Self.maximumBytes else {
            throw Refusal(kind: .limit, message: "aliases add more than \(Self.maximumBytes) bytes")
        }
        guard let children = node.elements ?? node.entries?.map(\.value) else { return }
        guard depth < YAMLDocument.maximumDepth else {
            throw Refusal(kind: .limit, message: "lists and sections are nested deeper than \(YAMLDocument.maximumDepth)")
        }
        for child in children { try count(child, depth: depth + 1) }
    }

    /// What a merge key with this value adds, the strongest last. nil unless it is a section or a list of sections.
    static func entries(merging value: YAMLNode) -> [YAMLEntry]? {
        let sections: [YAMLNode] = value.elements ?? [value]
        return sections.allSatisfy { $0.entries != nil } ? sections.reversed().flatMap { $0.entries ?? [] } : nil
    }

    /// Each key in its first place, with its last value.
    static func deduplicated(_ entries: [YAMLEntry]) -> [YAMLEntry] {
        var last: [String: YAMLEntry] = Dictionary(entries.map { ($0.key, $0) }) { _, later in later }
        return entries.compactMap { last.removeValue(forKey: $0.key) }
    }
}
