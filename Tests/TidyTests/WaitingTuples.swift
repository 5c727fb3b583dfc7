/// Finds an `await` inside a tuple, and task groups of tuples. With optimization, Swift 6.3.1 miscompiles a returned tuple of which one
/// part is known before a suspension and another after it: the program crashes, or loses the result. A debug build is correct.
///
/// Source: swiftlang/swift pull requests 91911 (the fix) and 92155 (its revert). The rule can go once every supported toolchain is fixed.
enum WaitingTuples {
    /// Line numbers, from 1.
    static func lines(in code: [String]) -> [Int] {
        let text = Array(code.joined(separator: "\n").utf8)
        var found: Set<Int> = []
        var line = 1
        /// Open brackets: whether each opened a tuple, whether an `await` stands in it, and the line of that.
        var open: [(isTuple: Bool, waits: Int?, hasComma: Bool)] = []
        for (at, byte) in text.enumerated() {
            switch byte {
            case UInt8(ascii: "\n"): line += 1
            case UInt8(ascii: "("):
                let before = word(before: at, in: text)
                if before.text == "await", !before.isLoop, startsTuple(at, in: text) { found.insert(line) }
                if before.text == "of", before.isLabel, isType(at, in: text) { found.insert(line) }
                open.append((isTuple: !before.isCallee, waits: nil, hasComma: false))
            case UInt8(ascii: "{"), UInt8(ascii: "["): open.append((isTuple: false, waits: nil, hasComma: false))
            case UInt8(ascii: ","): if !open.isEmpty { open[open.count - 1].hasComma = true }
            case UInt8(ascii: ")"), UInt8(ascii: "}"), UInt8(ascii: "]"):
                guard let closed = open.popLast() else { continue }
                if closed.isTuple, closed.hasComma, let waits = closed.waits { found.insert(waits) }
                // A call inside a tuple waits for the tuple; a closure does not.
                if byte == UInt8(ascii: ")"), let waits = closed.waits, !open.isEmpty { open[open.count - 1].waits = waits }
            case UInt8(ascii: "a"):
                if isWord("await", at, in: text), !open.isEmpty { open[open.count - 1].waits = line }
            default: break
            }
        }
        return found.sorted()
    }

    private static func isLetter(_ byte: UInt8) -> Bool { Character(UnicodeScalar(byte)).isLetter || byte == UInt8(ascii: "_") }
    private static func isPartOfName(_ byte: UInt8) -> Bool { isLetter(byte) || Character(UnicodeScalar(byte)).isNumber }

    private static func isWord(_ word: String, _ at: Int, in text: [UInt8]) -> Bool {
        let end = at + word.utf8.count
        return text[at...].starts(with: word.utf8) && (at == 0 || !isPartOfName(text[at - 1]))
            && (end == text.count || !isPartOfName(text[end]))
    }

    /// What stands in front of a parenthesis, and whether the parenthesis calls it.
    private static func word(before at: Int, in text: [UInt8]) -> (text: String, isCallee: Bool, isLabel: Bool, isLoop: Bool) {
        var end = at
        while end > 0, text[end - 1] == UInt8(ascii: " ") || text[end - 1] == UInt8(ascii: "\n") { end -= 1 }
        guard end > 0 else { return ("", false, false, false) }
        let isLabel = text[end - 1] == UInt8(ascii: ":")
        if isLabel { end -= 1 }
        var start = end
        while start > 0, isPartOfName(text[start - 1]) { start -= 1 }
        let word = String(decoding: text[start..<end], as: UTF8.self)
        let keywords: Set = [
            "return", "await", "try", "in", "throw", "case", "let", "var", "else", "if", "guard", "while", "switch", "for",
        ]
        let closing = end > 0 ? text[end - 1] : 0
        let isAfterExpression = end == at && [UInt8(ascii: ")"), UInt8(ascii: "]"), UInt8(ascii: ">"), UInt8(ascii: "`")].contains(closing)
        // `for await (a, b) in` takes a tuple apart.
        let isLoop = text[..<start].suffix(8).elementsEqual("for try ".utf8) || text[..<start].suffix(4).elementsEqual("for ".utf8)
        return (word, !isLabel && ((!word.isEmpty && !keywords.contains(word)) || isAfterExpression), isLabel, isLoop)
    }

    private static func closing(_ at: Int, in text: [UInt8]) -> (end: Int, hasComma: Bool)? {
        var depth = 0
        var hasComma = false
        for index in at..<text.count {
            switch text[index] {
            case UInt8(ascii: "("), UInt8(ascii: "["), UInt8(ascii: "{"): depth += 1
            case UInt8(ascii: ")"), UInt8(ascii: "]"), UInt8(ascii: "}"):
                depth -= 1
                if depth == 0 { return (index, hasComma) }
            case UInt8(ascii: ","): if depth == 1 { hasComma = true }
            default: break
            }
        }
        return nil
    }

    private static func startsTuple(_ at: Int, in text: [UInt8]) -> Bool { closing(at, in: text)?.hasComma ?? false }

    /// `(A, B).self`
    private static func isType(_ at: Int, in text: [UInt8]) -> Bool {
        guard let (end, hasComma) = closing(at, in: text), hasComma else { return false }
        return text[(end + 1)...].starts(with: ".self".utf8)
    }
}
