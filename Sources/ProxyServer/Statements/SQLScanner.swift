/// Makes the `SQLFindings` of one text, which may arrive in pieces.
///
/// Strings are data, except in a `DO` statement and in the body of a function, where each may be executed.
struct SQLScanner {
    enum Source {
        case statement
        /// With parameters, as in a Parse message.
        case preparedStatement
        /// The body of a function or of a `DO` statement.
        case code
        /// A string in code. It may continue elsewhere, which a `%` at its end stands for.
        case dynamic(isBeginning: Bool)

        var isCode: Bool {
            switch self {
            case .statement, .preparedStatement: false
            case .code, .dynamic: true
            }
        }
    }

    /// Limit: tokens that one step looks ahead, and how deep strings nest.
    private static let reach: Int = 512
    private static let depthLimit: Int = 4
    /// Limit: bytes that are read between two examinations.
    private static let pieceSize: Int = 16_384

    private static let obstacleCalls: [(call: UInt64, obstacle: SQLFindings.Obstacle)] = SQLFindings.obstacleFunctions.map {
        (SQLFindings.hash($0.name.utf8), $0.obstacle)
    }

    private let source: Source
    private let depth: Int
    private var lexer: SQLLexer
    private var findings: SQLFindings = SQLFindings()
    private var next: Int = 0
    private var isInDoStatement: Bool = false

    init(source: Source, escapesEverywhere: Bool = false, depth: Int = 0) {
        self.source = source
        self.depth = depth
        lexer = SQLLexer(isCode: source.isCode, escapesEverywhere: escapesEverywhere)
    }

    static func findings(of text: [UInt8], source: Source, depth: Int = 0) -> SQLFindings {
        var scanner: SQLScanner = SQLScanner(source: source, depth: depth)
        text.withUnsafeBytes { scanner.read($0) }
        return scanner.finish()
    }

    mutating func read(_ bytes: UnsafeRawBufferPointer) {
        for offset in stride(from: 0, to: bytes.count, by: Self.pieceSize) {
            lexer.read(UnsafeRawBufferPointer(rebasing: bytes[offset..<min(bytes.count, offset + Self.pieceSize)]))
            guard lexer.tokens.count > 2 * Self.reach else { continue }
            examine(upTo: lexer.tokens.count - Self.reach)
            lexer.removeFirst(next - 1)
            next = 1
        }
    }

    mutating func finish() -> SQLFindings {
        lexer.finish()
        examine(upTo: lexer.tokens.count)
        if lexer.hasEscapeAfterNonASCII { findings.hasEscapeAfterNonASCII = true }
        return findings
    }

    private mutating func examine(upTo end: Int) {
        while next < end {
            let index: Int = next
            next += 1
            if beginsStatement(at: index) { examineStatement(at: index) }
            switch lexer.tokens[index].kind {
            case .word, .quotedName: if isSymbol("(", at: index + 1) { examineCall(at: index) }
            case .string: examineString(at: index)
            case .parameter, .symbol: break
            }
            if case .code = source, isWord("execute", at: index), !isSpelledOut(at: index + 1) { findings.obstacle = .dynamicSQL }
        }
    }

    // MARK: Statements

    private func beginsStatement(at index: Int) -> Bool {
        guard lexer.tokens[index].kind == .word else { return false }
        guard index > 0 else { if case .dynamic(let isBeginning) = source { return isBeginning } else { return true } }
        return isSymbol(";", at: index - 1) || (source.isCode && ["begin", "then", "else", "loop"].contains { isWord($0, at: index - 1) })
    }

    private mutating func examineStatement(at index: Int) {
        findings.statementCount += 1
        isInDoStatement = isWord("do", at: index)
        if isWord("prepare", at: index) { findings.prepares = true }
        if isWord("load", at: index), token(at: index + 1)?.kind == .string { findings.obstacle = .library }
        if isWord("show", at: index) { examineName(at: index + 1, isRead: true, isLocal: false) }
        guard isWord("set", at: index) || isWord("reset", at: index) else { return }
        let hasScope: Bool = (isWord("local", at: index + 1) || isWord("session", at: index + 1)) && !isSymbol(".", at: index + 2)
        examineName(at: index + (hasScope ? 2 : 1), isRead: false, isLocal: hasScope && isWord("local", at: index + 1))
    }

    private mutating func examineName(at first: Int, isRead: Bool, isLocal: Bool) {
        var (name, index): (SettingName, Int) = ([], first)
        while let part = token(at: index), part.kind == .word || part.kind == .quotedName, index < first + Self.reach / 2 {
            name += lexer.text[part.range]
            index += 1
            guard isSymbol(".", at: index) else { break }
            name.append(UInt8(ascii: "."))
            index += 1
        }
        let isOpen: Bool = isSymbol("%", at: index) || token(at: index - 1)?.isInexact == true
        guard isOpen, name.isEmpty || name.contains(UInt8(ascii: ".")) else { return findings.note(name: name, isRead: isRead) }
        if !isLocal { findings.noteComputedName(isRead: isRead) }
    }

    // MARK: Calls

    private mutating func examineCall(at index: Int) {
        let call: UInt64 = SQLFindings.hash(lexer.text[lexer.tokens[index].range])
        findings.note(call: call)
        if isName("set_config", at: index) { examineArgument(at: index + 2, isRead: false) }
        if isName("current_setting", at: index) { examineArgument(at: index + 2, isRead: true) }
        guard let obstacle = Self.obstacleCalls.first(where: { $0.call == call })?.obstacle else { return }
        findings.obstacle = obstacle
        // Code can catch the error of a `currval` without a value.
        if obstacle == .identity || (obstacle == .sequenceValue && source.isCode) { findings.changedByMove = obstacle }
    }

    private mutating func examineArgument(at index: Int, isRead: Bool) {
        var end: Int = index + 1
        if isSymbol(":", at: end) {
            while end < index + 8, isSymbol(":", at: end) || isSymbol(".", at: end) || token(at: end)?.kind == .word { end += 1 }
        }
        if let argument = token(at: index), !argument.isInexact, isSymbol(",", at: end) || isSymbol(")", at: end) {
            let text: ArraySlice<UInt8> = lexer.text[argument.range]
            if argument.kind == .string, !text.contains(UInt8(ascii: "%")) { return findings.note(name: text, isRead: isRead) }
            if argument.kind == .parameter, case .preparedStatement = source, !findings.prepares,
                findings.bound.count < SQLFindings.nameLimit, let number = Int(String(decoding: text, as: UTF8.self))
            {
                return findings.bound.append(SQLFindings.BoundName(index: number - 1, isRead: isRead))
            }
        }
        if isRead ? !isListedName(at: index) : !endsWithTrue(argumentsAt: index) { findings.noteComputedName(isRead: isRead) }
    }

    /// The column of `pg_settings`, which lists no custom setting.
    private func isListedName(at first: Int) -> Bool {
        let column: Int = isSymbol(".", at: first + 1) ? first + 2 : first
        return isWord("name", at: column) && (column..<column + Self.reach / 2).contains { isWord("pg_settings", at: $0) }
    }

    private func endsWithTrue(argumentsAt first: Int) -> Bool {
        closingParenthesis(argumentsAt: first).map { isWord("true", at: $0 - 1) && isSymbol(",", at: $0 - 2) } ?? false
    }

    private func closingParenthesis(argumentsAt first: Int) -> Int? {
        var depth: Int = 0
        for index in first..<max(first, min(lexer.tokens.count, first + Self.reach - 5)) {
            depth += isSymbol("(", at: index) ? 1 : isSymbol(")", at: index) ? -1 : 0
            if depth < 0 { return index }
        }
        return nil
    }

    // MARK: Strings

    /// Whether the command of an `EXECUTE` is one literal, or a `format` that fills only names and values into one.
    private func isSpelledOut(at first: Int) -> Bool {
        let isFormat: Bool = isWord("format", at: first) && isSymbol("(", at: first + 1)
        guard let literal = token(at: isFormat ? first + 2 : first), literal.kind == .string, !literal.isInexact,
            !isFormat || isSymbol(",", at: first + 3), let last = isFormat ? closingParenthesis(argumentsAt: first + 2) : first,
            isSymbol(";", at: last + 1) || ["into", "using", "loop"].contains(where: { isWord($0, at: last + 1) })
        else { return false }
        let text: [UInt8] = lexer.text[literal.range].filter { $0 > 32 }.map(SQLLexer.lowercased)
        guard !text.starts(with: "do".utf8), !text.indices.contains(where: { text[$0...].starts(with: "execute".utf8) }) else {
            return false
        }
        // A name before a parenthesis may be that of any function.
        return !isFormat
            || text.split(separator: UInt8(ascii: "%"), omittingEmptySubsequences: false).dropFirst().allSatisfy {
                $0.starts(with: "l".utf8) || ($0.starts(with: "i".utf8) && !$0.starts(with: "i(".utf8))
            }
    }

    private mutating func examineString(at index: Int) {
        let token: SQLLexer.Token = lexer.tokens[index]
        let text: ArraySlice<UInt8> = lexer.text[token.range]
        guard source.isCode || isInDoStatement else {
            if !findings.hasSettingDependentLiteral {
                findings.hasSettingDependentLiteral = token.isInexact || text.contains { SQLLexer.isDigit($0) || $0 == UInt8(ascii: "\\") }
            }
            if (3...20).contains(text.count), Self.namesClock(text) { findings.hasClockLiteral = true }
            return
        }
        guard depth < Self.depthLimit, text.contains(where: { $0 <= 32 || $0 == UInt8(ascii: "(") }) else { return }
        var inner: SQLFindings
        if isInDoStatement {
            inner = Self.findings(of: Array(text), source: .code, depth: depth + 1)
            if token.isInexact { inner.obstacle = .tooLong }
        } else {
            let continues: Bool = isSymbol("|", at: index - 1) || isSymbol(",", at: index - 1)
            let isMessage: Bool = ["raise", "debug", "log", "info", "notice", "warning", "exception"].contains { isWord($0, at: index - 1) }
            inner = Self.findings(of: text + [UInt8(ascii: "%")], source: .dynamic(isBeginning: !continues && !isMessage), depth: depth + 1)
        }
        findings.add(inner)
        findings.prepares = findings.prepares || inner.prepares
    }

    /// `'now'`, or `'today'` and its neighbors, with or without a time of day.
    private static func namesClock(_ text: ArraySlice<UInt8>) -> Bool {
        let word: ArraySlice<UInt8> = text.prefix { $0 != 32 }
        guard word.endIndex + 1 >= text.endIndex || SQLLexer.isDigit(text[word.endIndex + 1]) else { return false }
        return ["now", "today", "tomorrow", "yesterday"].contains { word.lazy.map(SQLLexer.lowercased).elementsEqual($0.utf8) }
    }

    // MARK: Tokens

    private func token(at index: Int) -> SQLLexer.Token? { index >= 0 && index < lexer.tokens.count ? lexer.tokens[index] : nil }

    private func isSymbol(_ symbol: Unicode.Scalar, at index: Int) -> Bool {
        token(at: index).map { $0.kind == .symbol && lexer.text[$0.range.lowerBound] == UInt8(ascii: symbol) } ?? false
    }

    private func isWord(_ word: String, at index: Int) -> Bool { token(at: index)?.kind == .word && isName(word, at: index) }

    private func isName(_ name: String, at index: Int) -> Bool {
        let range: Range<Int> = lexer.tokens[index].range
        return range.count == name.utf8.count && lexer.text[range].elementsEqual(name.utf8)
    }
}
