import ClusterModel
import Host

/// Takes secrets, `FreeText` and comments out of a configuration file or a runbook, and preserves its layout.
package enum ConfigurationRedaction {
    package enum Purpose: Sendable {
        /// Of a command, only the program's name remains.
        case bundle
        /// A `PlainCommand` remains too.
        case backup
        /// Only the keys that the key table marks as secret lose their value.
        case encryptedBackup
    }

    package struct Redacted: Sendable, Hashable {
        package var bytes: [UInt8]
        /// Keys that lost their value, or a part of it, in the order of the file: `api.auth_token`.
        package var paths: [String]
        /// What was taken out, so that it can be looked for elsewhere.
        package var secrets: [Secret]
        package var words: [String]
    }

    package static func redact(path: String, for purpose: Purpose) throws(ConfigurationErrors) -> Redacted {
        let bytes: [UInt8]
        do throws(FileProblem) {
            bytes = try Files.wholeFile(at: path, limit: YAMLDocument.maximumBytes)
        } catch {
            throw ConfigurationErrors(
                path, [Diagnostic(.error, file: path, position: .start, "could not read the file: \(error.reason)")])
        }
        return try redact(bytes, file: path, for: purpose)
    }

    /// - Throws: The errors of the file when it is no sound YAML: what cannot be understood cannot be cleaned.
    package static func redact(_ bytes: [UInt8], file: String, for purpose: Purpose) throws(ConfigurationErrors) -> Redacted {
        let root: YAMLNode = try YAMLDocument.parse(bytes, file: file)
        return redact(bytes, root, freeText(in: root, path: "", rules: FreeTextRules(purpose: purpose)), for: purpose)
    }

    /// For an unencrypted backup.
    package static func redact(runbook bytes: [UInt8], file: String) throws(ConfigurationErrors) -> Redacted {
        let root: YAMLNode = try YAMLDocument.parse(bytes, file: file)
        return redact(bytes, root, FreeTextRules(purpose: .backup).runbook(root), for: .backup)
    }

    private static func redact(_ bytes: [UInt8], _ root: YAMLNode, _ freeText: FreeTextRules.Verdict, for purpose: Purpose) -> Redacted {
        let isEncrypted: Bool = purpose == .encryptedBackup
        let secrets: [String] = Set(secrets(in: root, path: "", guesses: !isEncrypted)).sorted()
        // A password such as "postgres" must not destroy the paths and user names that contain the same word.
        let redactor: Redactor = Redactor(secrets: secrets.filter(Redactor.isDistinctive).map { Secret($0) })
        let remains: [TextPosition: String] = Dictionary(freeText.texts.map { ($0.node.position, $0.text) }) { first, _ in first }
        let values: [Replacement] = scalars(in: root, path: "", redactor: redactor).map { value in
            var value: Replacement = value
            if isEncrypted {
                if ConfigurationKey.named[value.path]?.isSecret != true { value.text = value.node.text ?? "" }
            } else if let text = remains[value.node.position], text != value.node.text {
                value.text = redactor.redact(text: text)
            }
            return value
        }
        var paths: [String] = []
        for value in values where value.isChanged && !paths.contains(value.path) { paths.append(value.path) }
        let all: [Secret] = secrets.map { Secret($0) }
        let output: [UInt8] = splice(bytes, values, comments: isEncrypted ? Redactor(secrets: all) : nil)
        return Redacted(bytes: output, paths: paths, secrets: all, words: freeText.words)
    }

    /// Nothing is known of a key that the table lacks, such as a misspelled hook, so its value is free text.
    private static func freeText(in node: YAMLNode, path: String, rules: FreeTextRules) -> FreeTextRules.Verdict {
        if let key = ConfigurationKey.named[path] {
            return key.traits.contains(.freeText) ? rules.verdict(on: node, of: key) : FreeTextRules.Verdict()
        }
        guard ConfigurationKey.names[path] != nil, let entries = node.entries else { return rules.values(in: node) }
        return entries.reduce(FreeTextRules.Verdict()) { $0 + freeText(in: $1.value, path: child($1.key, of: path), rules: rules) }
    }

    private static func secrets(in node: YAMLNode, path: String, guesses: Bool) -> [String] {
        if let entries = node.entries { return entries.flatMap { secrets(in: $0.value, path: child($0.key, of: path), guesses: guesses) } }
        if let elements = node.elements {
            return (guesses ? Redactor.secrets(inArguments: elements.map { $0.text ?? "" }) : [])
                + elements.filter { $0.text == nil }.flatMap { secrets(in: $0, path: path, guesses: guesses) }
        }
        guard let text = node.text, !text.isEmpty else { return [] }
        return declaredSecrets(text, path: path)?.secrets ?? (guesses ? Redactor.secrets(inArguments: [text]) : [])
    }

    /// Every scalar with its redacted text, in file order.
    private static func scalars(in node: YAMLNode, path: String, name: String = "", redactor: Redactor) -> [Replacement] {
        if let entries = node.entries {
            return entries.flatMap { entry in
                // The default of a runbook parameter is judged by the parameter's name.
                let name = entry.key == "default" ? node["name"]?.text ?? name : entry.key
                return scalars(in: entry.value, path: child(entry.key, of: path), name: name, redactor: redactor)
            }
        }
        if let elements = node.elements {
            return zip(elements, redactor.redact(arguments: elements.map { $0.text ?? "" })).flatMap { element, text in
                element.text == nil
                    ? scalars(in: element, path: path, redactor: redactor) : [Replacement(path: path, node: element, text: text)]
            }
        }
        guard let text = node.text, !text.isEmpty else { return [] }
        // The key table says which configuration keys are secret; other names are judged by their wording.
        let isKey = ConfigurationKey.named[path] != nil
        let clean = declaredSecrets(text, path: path)?.cleaned ?? redactor.redact(value: text, named: isKey ? "" : name)
        return [Replacement(path: path, node: node, text: clean)]
    }

    private static func declaredSecrets(_ text: String, path: String) -> ConnectionSecrets? {
        guard ConfigurationKey.named[path]?.isSecret == true else { return nil }
        return path.hasSuffix("_dsn") ? ConnectionSecrets(text) : ConnectionSecrets(whole: text)
    }

    /// Everything nested in the value of a configuration key has that key's path.
    private static func child(_ key: String, of path: String) -> String {
        path.isEmpty ? key : ConfigurationKey.named[path] == nil ? "\(path).\(key)" : path
    }

    /// Where a value says that a secret was taken out.
    static func marks(in node: YAMLNode) -> [TextPosition] {
        switch node.content {
        case .scalar(let text, _): text.contains(Redactor.mark) ? [node.position] : []
        case .sequence(let elements): elements.flatMap(marks)
        case .mapping(let entries): entries.flatMap { marks(in: $0.value) }
        case .invalid: []
        }
    }

    private struct Replacement {
        var path: String
        var node: YAMLNode
        var text: String
        var isChanged: Bool { text != node.text }
    }

    /// Each changed value is written anew in double quotes, between its first and its last character.
    ///
    /// - Parameter comments: nil deletes them.
    private static func splice(_ bytes: [UInt8], _ replacements: [Replacement], comments: Redactor?) -> [UInt8] {
        let places = LineStarts(bytes)
        var output: [UInt8] = []
        var position = 0
        for replacement in replacements {
            let start = max(position, places.offset(of: replacement.node.position))
            var end = max(start, places.offset(of: replacement.node.end))
            // The end of a block is the beginning of what follows: its line ends stay.
            while end > start, [0x0A, 0x0D, 0x20].contains(bytes[end - 1]) { end -= 1 }
            output += redactingComments(bytes[position..<start], with: comments)
            // The first line of a block can have a comment.
            let isBlock: Bool = start < end && "|>".utf8.contains(bytes[start])
            let header: Int = isBlock ? bytes[start..<end].firstIndex(of: 0x0A) ?? end : start
            let unchanged: [UInt8] = redactingComments(bytes[start..<header], with: comments) + bytes[header..<end]
            output += replacement.isChanged ? JSONValue.string(replacement.text).bytes : unchanged
            position = end
        }
        return output + redactingComments(bytes[position...], with: comments)
    }

    /// - Parameter gap: The keys, punctuation and comments between two scalars.
    private static func redactingComments(_ gap: ArraySlice<UInt8>, with redactor: Redactor?) -> [UInt8] {
        let lines = gap.split(separator: 0x0A, omittingEmptySubsequences: false).map { line -> [UInt8] in
            guard let hash = commentStart(in: line) else { return Array(line) }
            guard let redactor else { return line[..<hash].reversed().drop { $0 == 0x20 }.reversed() }
            return Array(line[...hash]) + redactor.redact(text: String(decoding: line[(hash + 1)...], as: UTF8.self)).utf8
        }
        return Array(lines.joined(separator: [0x0A]))
    }

    /// A key can contain `#` too: within quotes, or directly behind a letter.
    private static func commentStart(in line: ArraySlice<UInt8>) -> Int? {
        var quote: UInt8?
        return line.indices.first { index in
            let startsWord: Bool = index == line.startIndex || line[index - 1] > 0x7F || " \t\r,:[]{}\"'".utf8.contains(line[index - 1])
            if let open = quote {
                if line[index] == open { quote = nil }
                return false
            }
            if startsWord, "\"'".utf8.contains(line[index]) { quote = line[index] }
            return startsWord && line[index] == UInt8(ascii: "#")
        }
    }
}

/// From line and column, as the YAML reader counts them, to offsets in the bytes.
private struct LineStarts {
    private let bytes: [UInt8]
    private var starts = [0]

    init(_ bytes: [UInt8]) {
        self.bytes = bytes
        var i = 0
        while i < bytes.count {
            if bytes[i] == 0x0D, i + 1 < bytes.count, bytes[i + 1] == 0x0A { i += 1 }
            let isUnicodeBreak = bytes[i...].starts(with: [0xE2, 0x80, 0xA8]) || bytes[i...].starts(with: [0xE2, 0x80, 0xA9])
            let isNextLine = bytes[i...].starts(with: [0xC2, 0x85])
            if bytes[i] == 0x0A || bytes[i] == 0x0D { starts.append(i + 1) }
            if isNextLine { starts.append(i + 2) }
            if isUnicodeBreak { starts.append(i + 3) }
            i += 1
        }
    }

    /// Columns count characters; the bytes behind the first of each are passed over.
    func offset(of position: TextPosition) -> Int {
        guard position.line <= starts.count else { return bytes.count }
        var offset = starts[max(0, position.line - 1)]
        if position.line == 1, bytes.starts(with: [0xEF, 0xBB, 0xBF]) { offset += 3 }
        var column = 1
        while column < position.column, offset < bytes.count {
            offset += 1
            while offset < bytes.count, bytes[offset] & 0xC0 == 0x80 { offset += 1 }
            column += 1
        }
        return offset
    }
}

/// The passwords in a connection string, and the string without them.
struct ConnectionSecrets {
    private static let keys: Set<String> = ConnectionSettings.secretKeys
    private(set) var secrets: [String] = []
    private(set) var cleaned: String

    /// A value that is a secret as a whole.
    init(whole text: String) {
        secrets = [text]
        cleaned = Redactor.mark
    }

    /// A connection string; one that cannot be understood is a secret as a whole.
    init(_ text: String) {
        cleaned = text
        do throws(ConnectionSettings.Problem) {
            _ = try ConnectionSettings(parsing: text)
        } catch {
            self = ConnectionSecrets(whole: text)
            return
        }
        let ranges = ConnectionSettings.isURI(text) ? Self.uriSecrets(text) : Self.keywordSecrets(text)
        secrets = ranges.map { String(text[$0]) }.filter { !$0.isEmpty }
        // Also without quotes and escapes, as the server is given it.
        secrets += secrets.map { $0.filter { $0 != "'" && $0 != "\\" } }.filter { !$0.isEmpty }
        for range in ranges.reversed() where !range.isEmpty { cleaned.replaceSubrange(range, with: Redactor.mark) }
    }

    private static func keywordSecrets(_ text: String) -> [Range<String.Index>] {
        var found: [Range<String.Index>] = []
        var rest = text[...]
        while true {
            rest = rest.drop(while: \.isWhitespace)
            let key = rest.prefix { $0 != "=" && !$0.isWhitespace }
            guard !key.isEmpty else { return found }
            rest = rest.dropFirst(key.count).drop(while: \.isWhitespace).dropFirst().drop(while: \.isWhitespace)
            let start = rest.startIndex
            let isQuoted = rest.first == "'"
            if isQuoted { rest = rest.dropFirst() }
            while let character = rest.first, isQuoted ? character != "'" : !character.isWhitespace {
                rest = rest.dropFirst(character == "\\" ? 2 : 1)
            }
            if isQuoted { rest = rest.dropFirst() }
            if keys.contains(String(key)) { found.append(start..<rest.startIndex) }
        }
    }

    private static func uriSecrets(_ text: String) -> [Range<String.Index>] {
        guard let scheme = text.firstRange(of: "//") else { return [] }
        var found: [Range<String.Index>] = []
        let mark = text.firstIndex(of: "?") ?? text.endIndex
        let authority = text[scheme.upperBound..<mark].prefix { $0 != "/" }
        if let at = authority.lastIndex(of: "@"), let colon = authority[..<at].firstIndex(of: ":") {
            found.append(text.index(after: colon)..<at)
        }
        for part in text[mark...].dropFirst().split(separator: "&") {
            guard let equals = part.firstIndex(of: "=") else { continue }
            // A key that hides behind escapes is taken for one that has something to hide.
            if keys.contains(String(part[..<equals])) || part[..<equals].contains("%") {
                found.append(part.index(after: equals)..<part.endIndex)
            }
        }
        return found
    }
}
