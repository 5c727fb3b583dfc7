/// Finds in SQL text the custom settings that it may change, such as `app.tenant`. PostgreSQL lists them nowhere (decision 0053).
///
/// It looks inside strings and comments too, because of `DO` blocks and `EXECUTE`. A name found by mistake is harmless: the server is
/// asked whether it has a value.
struct SettingScanner {
    /// Limit: a session with more names does not move.
    private static let nameLimit: Int = 256

    private(set) var names: Set<String> = []
    /// Why the session's state cannot be known.
    private(set) var obstacle: String?

    mutating func scan(_ text: [UInt8]) {
        for index in text.indices where obstacle == nil {
            let letter: UInt8 = text[index] | 0x20
            guard letter == UInt8(ascii: "s") || letter == UInt8(ascii: "l"), index == 0 || !Cursor.isWordByte(text[index - 1]) else {
                continue
            }
            var cursor: Cursor = Cursor(text: text, index: index)
            if cursor.take(word: "set") {
                let before: UInt8? = text[..<index].suffix(64).last { $0 > 32 }
                scanSet(&cursor, beginsString: before.map("'$;".utf8.contains) ?? false)
            } else if cursor.take(word: "set_config") {
                scanSetConfig(&cursor)
            } else if cursor.take(word: "setseed"), cursor.take("(") {
                obstacle = "it has called setseed"
            } else if cursor.take(word: "load"), cursor.take("'") {
                obstacle = "it has loaded a library"
            }
        }
    }

    private mutating func scanSet(_ cursor: inout Cursor, beginsString: Bool) {
        let isLocal: Bool = cursor.take(scope: "local")
        _ = cursor.take(scope: "session")
        let name: String = cursor.takeName()
        let isComputed: Bool = beginsString && (cursor.take("%") || (cursor.takeQuotes() && cursor.take("|")))
        if !isComputed { note(name) } else if !isLocal { noteComputedName() }
    }

    private mutating func scanSetConfig(_ cursor: inout Cursor) {
        _ = cursor.take("\"")
        guard cursor.take("(") else { return }
        var arguments: Cursor = cursor
        if cursor.takeQuotes() {
            let name: String = cursor.takeName()
            let isClosed: Bool = cursor.takeQuotes()
            if cursor.take(":"), cursor.take(":") { _ = cursor.takeName() }
            if isClosed, cursor.take(",") { return note(name) }
        }
        if !arguments.lastArgumentIsTrue() { noteComputedName() }
    }

    private mutating func note(_ name: String) {
        if name == "seed" { obstacle = "it has set the random seed" }
        guard name.contains("."), name.first?.isNumber == false else { return }
        names.insert(name)
        if names.count > Self.nameLimit { obstacle = "it may have more than \(Self.nameLimit) custom settings" }
    }

    private mutating func noteComputedName() { obstacle = "it may have changed a setting whose name is computed" }
}

/// A position in SQL text. Each `take` first skips white space and comments.
private struct Cursor {
    static let quote: UInt8 = UInt8(ascii: "'")
    /// Limit: how far one step looks, so that no text takes quadratic time.
    private static let reach: Int = 1_024

    let text: [UInt8]
    var index: Int
    private let end: Int

    init(text: [UInt8], index: Int) {
        self.text = text
        self.index = index
        end = min(text.count, index + Cursor.reach)
    }

    static func isWordByte(_ byte: UInt8) -> Bool {
        (97...122).contains(byte | 0x20) || (48...57).contains(byte) || byte == UInt8(ascii: "_") || byte >= 128
    }

    private func byte(ahead: Int = 0) -> UInt8 { index + ahead < end ? text[index + ahead] : 0 }
    private func isAt(_ pair: String) -> Bool { pair.utf8.elementsEqual([byte(), byte(ahead: 1)]) }

    private mutating func skipSpace() {
        while index < end {
            if byte() == UInt8(ascii: "-"), isAt("--") {
                while index < end, byte() != 10 { index += 1 }
            } else if byte() == UInt8(ascii: "/"), isAt("/*") {
                while index < end, !isAt("*/") { index += 1 }
                index += 2
            } else if byte() <= 32 {
                index += 1
            } else {
                return
            }
        }
    }

    mutating func take(_ symbol: Unicode.Scalar) -> Bool {
        skipSpace()
        guard byte() == UInt8(ascii: symbol) else { return false }
        index += 1
        return true
    }

    mutating func take(word: String) -> Bool {
        skipSpace()
        let matches: Bool = word.utf8.enumerated().allSatisfy { byte(ahead: $0) | 0x20 == $1 | 0x20 }
        guard matches, !Cursor.isWordByte(byte(ahead: word.utf8.count)) else { return false }
        index += word.utf8.count
        return true
    }

    /// `LOCAL` or `SESSION`, unless the word begins a name such as `session.tenant`.
    mutating func take(scope: String) -> Bool {
        var ahead: Cursor = self
        guard ahead.take(word: scope), !ahead.take(".") else { return false }
        return take(word: scope)
    }

    /// Inside a string, quotes are doubled.
    mutating func takeQuotes() -> Bool {
        guard take("'") else { return false }
        while byte() == Cursor.quote { index += 1 }
        return true
    }

    /// A name of one or more parts, in lower case and without its double quotes.
    mutating func takeName() -> String {
        var parts: [String] = []
        repeat {
            skipSpace()
            let start: Int = min(index, end)
            while Cursor.isWordByte(byte()) || byte() == UInt8(ascii: "\"") || byte() == UInt8(ascii: "$") && isAfterWord { index += 1 }
            parts.append(String(decoding: text[start..<min(index, end)].filter { $0 != UInt8(ascii: "\"") }, as: UTF8.self))
        } while take(".")
        return parts.joined(separator: ".").lowercased()
    }

    private var isAfterWord: Bool { Cursor.isWordByte(byte(ahead: 1)) }

    /// From behind the opening parenthesis of a call.
    mutating func lastArgumentIsTrue() -> Bool {
        var depth: Int = 0
        while index < end, depth >= 0 {
            var ahead: Cursor = self
            if depth == 0, byte() == UInt8(ascii: ","), ahead.take(","), ahead.take(word: "true"), ahead.take(")") { return true }
            if byte() == UInt8(ascii: "(") { depth += 1 } else if byte() == UInt8(ascii: ")") { depth -= 1 }
            index += 1
        }
        return false
    }
}
