/// Reads an advanced regular expression as PostgreSQL does before authentication: by bytes, in the C locale.
///
/// - Source: PostgreSQL manual, "Regular Expression Details".
struct NamePatternParser {
    private typealias Node = NamePattern.Node

    /// Limit: of groups within groups. The time for a match grows with it.
    private static let maximumDepth: Int = 6
    private static let everything: Set<UInt8> = Set(0...255)
    private static let digits: Set<UInt8> = Set(0x30...0x39)
    private static let letters: Set<UInt8> = Set(0x41...0x5A).union(0x61...0x7A)
    private static let word: Set<UInt8> = letters.union(digits).union([0x5F])
    private static let space: Set<UInt8> = Set(0x09...0x0D).union([0x20])
    private static let classes: [String: Set<UInt8>] = [
        "alnum": letters.union(digits), "alpha": letters, "ascii": Set(0...0x7F), "blank": [0x09, 0x20], "digit": digits,
        "graph": Set(0x21...0x7E), "lower": Set(0x61...0x7A), "print": Set(0x20...0x7E), "space": space, "upper": Set(0x41...0x5A),
        "punct": Set(0x21...0x7E).subtracting(letters).subtracting(digits), "word": word, "xdigit": digits.union("abcdefABCDEF".utf8),
    ]

    private var rest: ArraySlice<UInt8>
    private var ignoresCase: Bool = false

    /// - Returns: nil if the expression is invalid or not supported.
    static func parse(_ text: String) -> NamePattern.Node? {
        var parser: NamePatternParser = NamePatternParser(rest: Array(text.utf8)[...])
        parser.ignoresCase = parser.take("(?i)")
        let node: Node? = parser.alternatives(depth: 0)
        return parser.rest.isEmpty ? node : nil
    }

    private mutating func take(_ text: String) -> Bool {
        guard rest.starts(with: text.utf8) else { return false }
        rest.removeFirst(text.utf8.count)
        return true
    }

    private mutating func alternatives(depth: Int) -> Node? {
        guard depth <= NamePatternParser.maximumDepth else { return nil }
        var branches: [Node] = []
        repeat {
            var nodes: [Node] = []
            while let next = rest.first, !"|)".utf8.contains(next) {
                guard let atom = atom(depth: depth), let node = quantified(atom) else { return nil }
                nodes.append(node)
            }
            branches.append(.sequence(nodes))
        } while take("|")
        return .alternatives(branches)
    }

    private var isAtBound: Bool { rest.first == UInt8(ascii: "{") && NamePatternParser.digits.contains(rest.dropFirst().first ?? 0) }

    private mutating func quantified(_ atom: Node) -> Node? {
        var minimum: Int = 0
        var maximum: Int?
        if take("+") {
            minimum = 1
        } else if take("?") {
            maximum = 1
        } else if isAtBound, take("{") {
            guard let low = number() else { return nil }
            minimum = low
            maximum = take(",") ? number() : low
            guard take("}"), minimum <= maximum ?? 255 else { return nil }
        } else if !take("*") {
            return atom
        }
        // Greediness does not change whether there is a match.
        _ = take("?")
        return .repetition(atom, minimum: minimum, maximum: maximum)
    }

    private mutating func number() -> Int? {
        let digits: ArraySlice<UInt8> = rest.prefix { NamePatternParser.digits.contains($0) }
        guard let value = UInt8(String(decoding: digits, as: UTF8.self)) else { return nil }
        rest.removeFirst(digits.count)
        return Int(value)
    }

    private mutating func atom(depth: Int) -> Node? {
        for (opening, isAhead, isNegated) in [("(?=", true, false), ("(?!", true, true), ("(?<=", false, false), ("(?<!", false, true)] {
            if take(opening) { return group(depth: depth).map { .look($0, isAhead: isAhead, isNegated: isNegated) } }
        }
        if take("(?:") || take("(") { return group(depth: depth) }
        if take("^") || take("\\A") { return .start }
        if take("$") || take("\\Z") { return .end }
        if take("\\m") { return wordEdge(wordBefore: false, wordAfter: true) }
        if take("\\M") { return wordEdge(wordBefore: true, wordAfter: false) }
        if take("\\y") { return .alternatives([true, false].map { wordEdge(wordBefore: $0, wordAfter: !$0) }) }
        if take("\\Y") { return .alternatives([true, false].map { wordEdge(wordBefore: $0, wordAfter: $0) }) }
        if take(".") { return .byte(NamePatternParser.everything) }
        if take("[") { return bracket().map { .byte($0) } }
        guard let next = rest.first, !"*+?".utf8.contains(next), !isAtBound else { return nil }
        return character().map { .byte(folded($0)) }
    }

    private mutating func group(depth: Int) -> Node? {
        let inner: Node? = alternatives(depth: depth + 1)
        return take(")") ? inner : nil
    }

    private func wordEdge(wordBefore: Bool, wordAfter: Bool) -> Node {
        let word: Node = .byte(NamePatternParser.word)
        return .sequence([.look(word, isAhead: false, isNegated: !wordBefore), .look(word, isAhead: true, isNegated: !wordAfter)])
    }

    /// A byte, or an escape.
    private mutating func character() -> Set<UInt8>? {
        guard take("\\") else { return rest.popFirst().map { [$0] } }
        guard let escaped = rest.popFirst() else { return nil }
        for (letter, bytes) in [("d", NamePatternParser.digits), ("s", NamePatternParser.space), ("w", NamePatternParser.word)] {
            if letter.utf8.first == escaped { return bytes }
            if letter.uppercased().utf8.first == escaped { return NamePatternParser.everything.subtracting(bytes) }
        }
        return NamePatternParser.letters.contains(escaped) || NamePatternParser.digits.contains(escaped) ? nil : [escaped]
    }

    private mutating func bracket() -> Set<UInt8>? {
        let isNegated: Bool = take("^")
        var bytes: Set<UInt8> = []
        repeat {
            if let named = NamePatternParser.classes.first(where: { rest.starts(with: "[:\($0.key):]".utf8) }), take("[:\(named.key):]") {
                bytes.formUnion(named.value)
                continue
            }
            guard !take("[:"), !take("[."), !take("[="), let first = character() else { return nil }
            guard !rest.starts(with: "-]".utf8), take("-") else {
                bytes.formUnion(first)
                continue
            }
            guard let last = character(), first.count == 1, last.count == 1, let low = first.first, let high = last.first, low <= high
            else { return nil }
            bytes.formUnion(low...high)
        } while !take("]")
        return isNegated ? NamePatternParser.everything.subtracting(folded(bytes)) : folded(bytes)
    }

    private func folded(_ bytes: Set<UInt8>) -> Set<UInt8> {
        ignoresCase ? bytes.union(bytes.intersection(NamePatternParser.letters).map { $0 ^ 0x20 }) : bytes
    }
}
