/// Positions in a list of rules, one bit each. An operation handles 64 rules at a time, and skips what lies outside the members' range.
struct RuleSet: Sendable, Sequence {
    struct Iterator: IteratorProtocol {
        fileprivate var words: ArraySlice<UInt64>
        fileprivate var base: Int
        fileprivate var bits: UInt64 = 0

        mutating func next() -> Int? {
            while bits == 0 {
                guard let word = words.popFirst() else { return nil }
                (bits, base) = (word, base + 64)
            }
            defer { bits &= bits - 1 }
            return base + bits.trailingZeroBitCount
        }
    }

    /// Which words are stored; all others are zero.
    private var span: Range<Int> = 0..<0
    private var words: [UInt64] = []

    init() {}

    init(_ positions: some Sequence<Int>) {
        for position in positions { insert(position) }
    }

    private init(span: Range<Int>, word: (Int) -> UInt64) {
        self.span = span
        words = span.map(word)
    }

    /// In ascending order.
    func makeIterator() -> Iterator { Iterator(words: words[...], base: (span.lowerBound - 1) * 64) }

    mutating func insert(_ position: Int) {
        let index = position / 64
        extend(to: index..<index + 1)
        words[index - span.lowerBound] |= 1 << UInt64(position % 64)
    }

    func contains(_ position: Int) -> Bool { word(at: position / 64) & (1 << UInt64(position % 64)) != 0 }

    mutating func formUnion(_ other: RuleSet) {
        extend(to: other.span)
        for index in other.span { words[index - span.lowerBound] |= other.word(at: index) }
    }

    func union(_ other: RuleSet) -> RuleSet {
        var result = self
        result.formUnion(other)
        return result
    }

    func intersection(_ other: RuleSet) -> RuleSet { RuleSet(span: span.clamped(to: other.span)) { word(at: $0) & other.word(at: $0) } }

    func subtracting(_ other: RuleSet) -> RuleSet { RuleSet(span: span) { word(at: $0) & ~other.word(at: $0) } }

    /// The members that are less than `position`.
    func before(_ position: Int) -> RuleSet {
        RuleSet(span: span.clamped(to: 0..<position / 64 + 1)) { index in
            index < position / 64 ? word(at: index) : word(at: index) & ~(UInt64.max << UInt64(position % 64))
        }
    }

    /// The members that are greater than `position`.
    func after(_ position: Int) -> RuleSet { subtracting(before(position + 1)) }

    private func word(at index: Int) -> UInt64 { span.contains(index) ? words[index - span.lowerBound] : 0 }

    private mutating func extend(to other: Range<Int>) {
        guard !other.isEmpty else { return }
        if span.isEmpty { span = other.lowerBound..<other.lowerBound }
        let wider = Swift.min(span.lowerBound, other.lowerBound)..<Swift.max(span.upperBound, other.upperBound)
        if wider.lowerBound < span.lowerBound { words = repeatElement(0, count: span.lowerBound - wider.lowerBound) + words }
        words += repeatElement(0, count: wider.upperBound - span.upperBound)
        span = wider
    }
}
