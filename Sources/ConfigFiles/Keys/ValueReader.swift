import ClusterModel

/// The value that a file gives a key, with a place for what is wrong with it.
struct ValueReader {
    let name: String
    let node: YAMLNode
    let collector: DiagnosticCollector

    /// The value as `parse` understands it; nil when it is wrong, which is reported.
    ///
    /// - Parameter expected: Ends the sentence "... is not"; such as `a port from 1 to 65535`.
    func value<T>(_ expected: String, _ parse: (_ text: String, _ isPlain: Bool) -> T?) -> T? {
        guard let (text, isPlain) = scalar else { return nil }
        if let value = parse(text, isPlain) { return value }
        let isQuoted = !isPlain && parse(text, true) != nil
        collector.error(
            "\"\(name)\" is \"\(Diagnostic.excerpt(Redactor().redact(text: text)))\", which is not \(expected)", at: node.position,
            hint: isQuoted ? "remove the quotes" : nil)
        return nil
    }

    /// The values of a list; a single value is a list of one. nil when one of them is wrong, which is reported.
    func list<T>(_ expected: String, _ parse: (_ text: String, _ isPlain: Bool) -> T?) -> [T]? {
        guard let elements = node.elements else { return value(expected, parse).map { [$0] } }
        let values = elements.compactMap { ValueReader(name: name, node: $0, collector: collector).value(expected, parse) }
        return values.count == elements.count ? values : nil
    }

    private var scalar: (text: String, isPlain: Bool)? {
        guard node.content != .invalid else { return nil }
        guard case .scalar(let text, let isPlain) = node.content else {
            collector.error("\"\(name)\" must be a single value, not \(node.kind)", at: node.position)
            return nil
        }
        guard !node.isNull else {
            collector.error(about: name, "\"\(name)\" has no value", hint: "give one, or remove the key to get its default")
            return nil
        }
        guard !text.unicodeScalars.contains(where: { $0.value < 0x20 || $0.value == 0x7F }) else {
            collector.error("\"\(name)\" contains a control character or a line break", at: node.position)
            return nil
        }
        return (text, isPlain)
    }
}
