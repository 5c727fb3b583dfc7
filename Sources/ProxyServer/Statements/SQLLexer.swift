/// Cuts SQL into tokens. The text may arrive in pieces of any size, and only the beginning of a long token is kept.
///
/// - Source: PostgreSQL manual, "Lexical Structure".
struct SQLLexer {
    struct Token {
        enum Kind { case word, quotedName, string, parameter, symbol }

        var kind: Kind
        /// In `SQLLexer.text`. Names are in lower case, and strings are without their quotes.
        var range: Range<Int>
        /// The text is not the whole value: it is too long, has escapes or does not end.
        var isInexact: Bool
    }

    private enum State {
        case between, word, parameter, quoted, afterQuote, afterBackslash, dollarTag, dollarString
        case afterMinus, afterSlash, lineComment, blockComment
    }

    /// Limit: bytes that are kept of a token, and of a string that may be code.
    private static let tokenLimit: Int = 256
    private static let codeLimit: Int = 1 << 20

    private(set) var tokens: [Token] = []
    private(set) var text: [UInt8] = []
    /// In an encoding such as SJIS, that backslash may be the second byte of a character.
    private(set) var hasEscapeAfterNonASCII: Bool = false

    /// `standard_conforming_strings` is off.
    private let escapesEverywhere: Bool
    private let isCode: Bool
    private var isInDoStatement: Bool = false
    private var state: State = .between
    private var start: Int = 0
    private var limit: Int = SQLLexer.tokenLimit
    private var isInexact: Bool = false
    private var quote: UInt8 = 0
    private var hasEscapes: Bool = false
    /// With both dollar signs, and how much of it the last bytes have matched.
    private var tag: [UInt8] = []
    private var matched: Int = 0
    private var commentDepth: Int = 0
    private var previous: UInt8 = 0

    /// - Parameter isCode: The text is the body of a function, whose strings may be SQL too.
    init(isCode: Bool, escapesEverywhere: Bool) {
        self.isCode = isCode
        self.escapesEverywhere = escapesEverywhere
    }

    static func lowercased(_ byte: UInt8) -> UInt8 { byte &- 65 < 26 ? byte | 0x20 : byte }
    private static func isLetter(_ byte: UInt8) -> Bool { (byte | 0x20) &- 97 < 26 || byte == UInt8(ascii: "_") || byte >= 128 }
    static func isDigit(_ byte: UInt8) -> Bool { byte &- 48 < 10 }

    mutating func read(_ bytes: some Sequence<UInt8>) {
        for byte in bytes { while !take(byte) {} }
    }

    mutating func finish() {
        switch state {
        case .quoted, .afterBackslash, .dollarString:
            isInexact = true
            emit(quote == UInt8(ascii: "\"") ? .quotedName : .string)
        default: read([UInt8(ascii: "\n")])
        }
    }

    /// Forgets the first `count` tokens.
    mutating func removeFirst(_ count: Int) {
        let offset: Int = count < tokens.count ? tokens[count].range.lowerBound : start
        tokens.removeFirst(count)
        text.removeFirst(offset)
        start -= offset
        for index in tokens.indices {
            tokens[index].range = (tokens[index].range.lowerBound - offset)..<(tokens[index].range.upperBound - offset)
        }
    }

    /// - Returns: false if the byte belongs to the next state.
    @inline(__always)
    private mutating func take(_ byte: UInt8) -> Bool {
        switch state {
        case .between: begin(with: byte)
        case .word:
            guard Self.isLetter(byte) || Self.isDigit(byte) || byte == UInt8(ascii: "$") else { return endWord(before: byte) }
            keep(Self.lowercased(byte))
        case .parameter:
            guard Self.isDigit(byte) else { return emit(.parameter) }
            keep(byte)
        case .quoted where byte == quote: state = .afterQuote
        case .quoted where hasEscapes && byte == UInt8(ascii: "\\"):
            (state, isInexact) = (.afterBackslash, true)
            if previous >= 128 { hasEscapeAfterNonASCII = true }
        case .quoted:
            keep(quote == UInt8(ascii: "\"") ? Self.lowercased(byte) : byte)
            previous = byte
        case .afterQuote where byte != quote: return emit(quote == UInt8(ascii: "\"") ? .quotedName : .string)
        case .afterQuote, .afterBackslash:
            keep(byte)
            (state, previous) = (.quoted, byte)
        case .dollarTag: return takeTag(byte)
        case .dollarString: takeDollarString(byte)
        case .afterMinus where byte == UInt8(ascii: "-"): state = .lineComment
        case .afterSlash where byte == UInt8(ascii: "*"): (state, commentDepth, previous) = (.blockComment, 1, 0)
        case .afterMinus, .afterSlash:
            keep(UInt8(ascii: state == .afterMinus ? "-" : "/"))
            return emit(.symbol)
        case .lineComment: if byte == UInt8(ascii: "\n") || byte == UInt8(ascii: "\r") { state = .between }
        case .blockComment: takeComment(byte)
        }
        return true
    }

    private mutating func begin(with byte: UInt8) {
        switch byte {
        case ...32: break
        case UInt8(ascii: "'"), UInt8(ascii: "\""): beginQuote(byte, hasEscapes: escapesEverywhere && byte == UInt8(ascii: "'"))
        case UInt8(ascii: "$"): (state, tag) = (.dollarTag, [byte])
        case UInt8(ascii: "-"): state = .afterMinus
        case UInt8(ascii: "/"): state = .afterSlash
        case _ where Self.isLetter(byte) || Self.isDigit(byte):
            state = .word
            keep(Self.lowercased(byte))
        default:
            if byte == UInt8(ascii: ";") { isInDoStatement = false }
            keep(byte)
            emit(.symbol)
        }
    }

    private mutating func beginQuote(_ byte: UInt8, hasEscapes: Bool) {
        (state, quote, self.hasEscapes, previous) = (.quoted, byte, hasEscapes, 0)
        if isCode || isInDoStatement { limit = Self.codeLimit }
    }

    private mutating func endWord(before byte: UInt8) -> Bool {
        let length: Int = text.count - start
        if byte == UInt8(ascii: "'"), length == 1, text[start] == UInt8(ascii: "e") {
            text.removeLast()
            beginQuote(byte, hasEscapes: true)
            return true
        }
        if length == 2, text[start...].elementsEqual("do".utf8) {
            isInDoStatement = tokens.last.map { $0.kind == .symbol && text[$0.range.lowerBound] == UInt8(ascii: ";") } ?? true
        }
        return emit(.word)
    }

    private mutating func takeTag(_ byte: UInt8) -> Bool {
        if byte == UInt8(ascii: "$") {
            beginQuote(byte, hasEscapes: false)
            (state, matched) = (.dollarString, 0)
        } else if tag.count == 1, Self.isDigit(byte) {
            state = .parameter
            return false
        } else if !Self.isLetter(byte) && !Self.isDigit(byte) || tag.count > Self.tokenLimit {
            state = .between
            return false
        }
        tag.append(byte)
        return true
    }

    private mutating func takeDollarString(_ byte: UInt8) {
        guard byte != tag[matched] else {
            matched += 1
            if matched == tag.count { emit(.string) }
            return
        }
        for index in 0..<matched { keep(tag[index]) }
        matched = byte == UInt8(ascii: "$") ? 1 : 0
        if matched == 0 { keep(byte) }
    }

    private mutating func takeComment(_ byte: UInt8) {
        let opens: Bool = previous == UInt8(ascii: "/") && byte == UInt8(ascii: "*")
        let closes: Bool = previous == UInt8(ascii: "*") && byte == UInt8(ascii: "/")
        commentDepth += opens ? 1 : closes ? -1 : 0
        previous = opens || closes ? 0 : byte
        if commentDepth == 0 { state = .between }
    }

    @inline(__always)
    private mutating func keep(_ byte: UInt8) { if text.count - start < limit { text.append(byte) } else { isInexact = true } }

    /// - Returns: false, for `take`.
    @discardableResult
    private mutating func emit(_ kind: Token.Kind) -> Bool {
        tokens.append(Token(kind: kind, range: start..<text.count, isInexact: isInexact))
        (state, start, limit, isInexact) = (.between, text.count, Self.tokenLimit, false)
        return false
    }
}
