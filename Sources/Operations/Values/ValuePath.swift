import ClusterModel

/// A path into a JSON value: `paused.active`, `nodes[].name`, `nodes[*].healthy`, `nodes[role=replica,healthy=true].lag_bytes`.
/// A list without a selector is entered element by element.
package struct ValuePath: Sendable, Hashable {
    /// The released spellings of `--fields` and of `wait` differ in their selectors.
    package enum Syntax: Sendable {
        /// `[]`, or one `[name=value]` whose value is taken as it is.
        case field
        /// `[*]`, or conditions separated by commas, in which quotes are dropped.
        case state
    }

    private enum Step: Sendable, Hashable {
        case member(String)
        case every
        /// Pairs of name and text.
        case matching([[String]])
    }

    package let text: String
    private let syntax: Syntax
    private var steps: [Step] = []

    /// nil if `text` is no path.
    package init?(_ text: String, syntax: Syntax) {
        (self.text, self.syntax) = (text, syntax)
        var rest = text[...]
        repeat {
            let name = rest.prefix { syntax == .field ? $0 != "." && $0 != "[" : $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") }
            guard !name.isEmpty else { return nil }
            steps.append(.member(String(name)))
            rest = rest.dropFirst(name.count)
            if rest.first == "[" {
                // The text of a selector may have brackets of its own, as an IPv6 address has.
                let end = syntax == .field ? rest.firstRange(of: "].")?.lowerBound ?? rest.lastIndex(of: "]") : rest.firstIndex(of: "]")
                guard let end, let step = selector(rest[..<end].dropFirst()) else { return nil }
                steps.append(step)
                rest = rest[end...].dropFirst()
            }
            guard rest.isEmpty || rest.first == "." else { return nil }
        } while rest.popFirst() != nil
    }

    private func selector(_ text: Substring) -> Step? {
        if text == (syntax == .field ? "" : "*") { return .every }
        let pairs: [[String]] =
            syntax == .field
            ? [text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)]
            : text.split(separator: ",").map { $0.split(separator: "=", maxSplits: 1).map { $0.filter { $0 != "\"" } } }
        return !pairs.isEmpty && pairs.allSatisfy { $0.count == 2 && !$0[0].isEmpty } ? .matching(pairs) : nil
    }

    /// The name that it begins with.
    var root: String? { if case .member(let name) = steps.first { name } else { nil } }

    package func values(in root: JSONValue) -> [JSONValue] {
        steps.reduce([root]) { values, step in values.flatMap { follow(step, in: $0) } }
    }

    private func follow(_ step: Step, in value: JSONValue) -> [JSONValue] {
        guard case .member(let name) = step else { return (value.elements ?? []).filter { selects(step, element: $0) } }
        return (value.elements ?? [value]).compactMap { $0[name] }
    }

    private func selects(_ step: Step, element: JSONValue) -> Bool {
        guard case .matching(let pairs) = step else { return true }
        return pairs.allSatisfy { element[$0[0]].map(syntax == .field ? Self.plainText : StateText.plainText) == $0[1] }
    }

    /// `value` with nothing but what the paths lead to; its shape stays.
    package static func pruned(_ value: JSONValue, to paths: [ValuePath]) -> JSONValue { prune(value, paths: paths) ?? .object([]) }

    /// nil if no path leads into `value`.
    private static func prune(_ value: JSONValue, paths: [ValuePath]) -> JSONValue? {
        if paths.contains(where: \.steps.isEmpty) { return value }
        if let members = value.members {
            let kept = members.compactMap { member -> JSONValue.Member? in
                let inner = paths.filter { $0.steps.first == .member(member.name) }.map(\.remainder)
                return prune(member.value, paths: inner).map { JSONValue.Member(name: member.name, value: $0) }
            }
            return kept.isEmpty ? nil : .object(kept)
        }
        guard let elements = value.elements, !paths.isEmpty else { return nil }
        return .array(
            elements.compactMap { element in
                let inner = paths.compactMap { path -> ValuePath? in
                    if case .member = path.steps[0] { return path }
                    return path.selects(path.steps[0], element: element) ? path.remainder : nil
                }
                return prune(element, paths: inner)
            })
    }

    private var remainder: ValuePath {
        var rest = self
        rest.steps.removeFirst()
        return rest
    }

    /// A scalar as a person reads it; anything else as JSON.
    package static func plainText(_ value: JSONValue) -> String {
        value.elements == nil && value.members == nil ? StateText.plainText(value) : String(decoding: value.bytes, as: UTF8.self)
    }
}
