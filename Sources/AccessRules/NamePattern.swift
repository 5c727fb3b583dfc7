/// A PostgreSQL regular expression, matched against the name of a role or a database.
///
/// A name has at most 63 bytes, so a set of positions in it is one `UInt64`. The matcher maps such sets to sets and never backtracks.
///
/// - Limit: Back references, collating elements, numeric escapes and embedded options other than `(?i)` are not evaluated.
struct NamePattern: Sendable, Hashable, Codable {
    indirect enum Node: Sendable {
        /// One byte of these.
        case byte(Set<UInt8>)
        case sequence([Node])
        case alternatives([Node])
        case repetition(Node, minimum: Int, maximum: Int?)
        case start
        case end
        case look(Node, isAhead: Bool, isNegated: Bool)
    }

    let text: String
    private let root: Node?

    init(_ text: String) {
        self.text = text
        root = NamePatternParser.parse(text)
    }

    /// - Returns: nil if the expression is invalid or cannot be evaluated.
    func matches(_ name: [UInt8]) -> Bool? {
        guard let root, name.count < 64 else { return nil }
        return NamePattern.ends(of: root, from: NamePattern.positions(in: name) { _ in true }, in: name) != 0
    }

    private static func positions(in name: [UInt8], where isIncluded: (Int) -> Bool) -> UInt64 {
        (0...name.count).reduce(0) { isIncluded($1) ? $0 | 1 << $1 : $0 }
    }

    /// Where a match of `node` can end if it begins at one of `starts`.
    private static func ends(of node: Node, from starts: UInt64, in name: [UInt8]) -> UInt64 {
        guard starts != 0 else { return 0 }
        switch node {
        case .byte(let bytes): return positions(in: name) { $0 < name.count && starts >> $0 & 1 == 1 && bytes.contains(name[$0]) } << 1
        case .sequence(let nodes): return nodes.reduce(starts) { ends(of: $1, from: $0, in: name) }
        case .alternatives(let nodes): return nodes.reduce(0) { $0 | ends(of: $1, from: starts, in: name) }
        case .start: return starts & 1
        case .end: return starts & (1 << name.count)
        case .look(let inner, let isAhead, let isNegated):
            let found: UInt64 =
                isAhead
                ? positions(in: name) { starts >> $0 & 1 == 1 && ends(of: inner, from: 1 << $0, in: name) != 0 }
                : ends(of: inner, from: positions(in: name) { _ in true }, in: name)
            return starts & (isNegated ? ~found : found)
        case .repetition(let inner, let minimum, let maximum):
            var reached: UInt64 = starts
            for _ in 0..<minimum {
                let next: UInt64 = ends(of: inner, from: reached, in: name)
                if next == reached { break }
                reached = next
            }
            var new: UInt64 = reached
            for _ in minimum..<(maximum ?? .max) {
                new = ends(of: inner, from: new, in: name) & ~reached
                if new == 0 { break }
                reached |= new
            }
            return reached
        }
    }

    static func == (left: NamePattern, right: NamePattern) -> Bool { left.text == right.text }
    func hash(into hasher: inout Hasher) { hasher.combine(text) }

    init(from decoder: any Decoder) throws { self.init(try decoder.singleValueContainer().decode(String.self)) }

    func encode(to encoder: any Encoder) throws {
        var container: any SingleValueEncodingContainer = encoder.singleValueContainer()
        try container.encode(text)
    }
}
