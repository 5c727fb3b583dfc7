import ClusterModel

/// `{dc: east, rack: 7}`.
extension ValueKind where Value == [String: String]? {
    /// An empty mapping is as good as none.
    static var customTags: ValueKind {
        ValueKind(expected: "a mapping of at most \(CustomTagsReader.maximumCount) names to texts", form: .customTags) { reader in
            CustomTagsReader.tags(reader: reader)
        } show: { tags in
            guard let tags else { return nil }
            let pairs: [String] = tags.sorted { $0.key < $1.key }.map { name, value in
                "\(name): \(String(decoding: JSONValue.string(value).bytes, as: UTF8.self))"
            }
            return ShownValue(text: "{\(pairs.joined(separator: ", "))}")
        }
    }
}

private enum CustomTagsReader {
    /// Limit: every report of a node carries its tags.
    static let maximumCount: Int = 32
    private static let maximumValueBytes: Int = 255

    static func tags(reader: ValueReader) -> [String: String]?? {
        guard reader.node.content != .invalid else { return nil }
        guard !reader.node.isNull else { return .some(nil) }
        guard let entries = reader.node.entries, entries.count <= maximumCount else {
            reader.collector.error(
                about: reader.name, "\"\(reader.name)\" must be a mapping of at most \(maximumCount) tags", hint: "example: {dc: east}")
            return nil
        }
        var tags: [String: String] = [:]
        for entry in entries { tags[entry.key] = value(of: entry, reader: reader) }
        return .some(tags.isEmpty ? nil : tags)
    }

    /// nil if the name or the value is wrong, which is reported.
    private static func value(of entry: YAMLEntry, reader: ValueReader) -> String? {
        let name: String = "\(reader.name).\(Diagnostic.excerpt(entry.key))"
        guard NodeTag(rawValue: entry.key) == nil else {
            reader.collector.error("\"\(name)\" has the name of a built-in tag", at: entry.position, hint: "set node.tags.\(entry.key)")
            return nil
        }
        let isName: Bool = entry.key.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0)) }
        guard isName, (1...63).contains(entry.key.count) else {
            reader.collector.error(
                "\"\(name)\" is not the name of a tag", at: entry.position, hint: "use 1 to 63 letters, digits, \".\", \"_\" and \"-\"")
            return nil
        }
        return ValueReader(name: name, node: entry.value, collector: reader.collector)
            .value("a text of at most \(maximumValueBytes) bytes") { text, _ in text.utf8.count <= maximumValueBytes ? text : nil }
    }
}
