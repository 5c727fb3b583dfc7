/// Removes secrets from everything that leaves a node: backups, support bundles, `config show` and API responses.
///
/// A secret is recognized by its context (`SecretScanner`), or is known in advance and then found anywhere, also JSON- or
/// percent-encoded. Redacting twice gives the same result as redacting once. Commands do not depend on this: see `FreeText`.
package struct Redactor: Sendable {
    /// Replaces a secret.
    package static let mark: String = "!redacted"
    /// Limit: searching for a shorter secret would match unrelated text.
    private static let minimumSearchBytes: Int = 4

    /// Every encoding of every known secret and word, by first byte, longest first.
    private var known: [UInt8: [(bytes: [UInt8], isWord: Bool)]] = [:]

    /// - Parameter words: Parts of `FreeText`, most of which are no secret. They are not replaced within a longer word.
    package init(secrets: [Secret] = [], words: [String] = []) {
        var forms: [[UInt8]: Bool] = [:]
        for (text, isWord) in words.map({ ($0, true) }) + secrets.map({ ($0.revealed, false) }) {
            guard text.utf8.count >= Self.minimumSearchBytes, !Self.mark.contains(text) else { continue }
            for form in [Array(text.utf8), Array(JSONValue.string(text).bytes.dropFirst().dropLast()), Self.percentEncoded(text)] {
                forms[form] = isWord
            }
        }
        for (form, isWord) in forms.sorted(by: { $0.key.count > $1.key.count }) { known[form[0], default: []].append((form, isWord)) }
    }

    /// Whether a search for it leaves ordinary words, paths and user names alone.
    package static func isDistinctive(_ text: String) -> Bool { text.utf8.count >= (text.allSatisfy(\.isLowercase) ? 12 : 6) }

    /// A log line, or the output of a program.
    package func redact(text: String) -> String {
        let bytes = Array(text.utf8)
        return replacing(SecretScanner(bytes: bytes).secrets, in: bytes) ?? text
    }

    /// The value of a setting or field. It is replaced as a whole if the name denotes a secret.
    package func redact(value: String, named name: String) -> String {
        SecretName(name)?.hides(value) == true ? Self.mark : redact(text: value)
    }

    /// PostgreSQL settings by name.
    package func redact(settings: [String: String]) -> [String: String] {
        Dictionary(uniqueKeysWithValues: settings.map { ($0.key, redact(value: $0.value, named: $0.key)) })
    }

    /// An argument vector, in which an option and its value can be separate elements.
    package func redact(arguments: [String]) -> [String] {
        arguments.indices.map {
            replacing(SecretScanner.secrets(inArgument: $0, of: arguments), in: Array(arguments[$0].utf8)) ?? arguments[$0]
        }
    }

    /// Every string of a document. Structure and types are preserved.
    ///
    /// - Parameter judgingNames: false where a field can be named after a node, which may be called `pass1`. Names within
    ///   `params` and `parameters` are always judged.
    package func redact(json: JSONValue, judgingNames: Bool = true) -> JSONValue {
        switch json {
        case .string(let text): return .string(redact(text: text))
        case .object(let members):
            return .object(
                members.map { member in
                    if judgingNames, let text = member.value.string {
                        return .init(name: member.name, value: .string(redact(value: text, named: member.name)))
                    }
                    let judges = judgingNames || member.name == "params" || member.name == "parameters"
                    return .init(name: member.name, value: redact(json: member.value, judgingNames: judges))
                })
        case .array(let elements):
            let words = elements.compactMap(\.string)
            guard words.count < elements.count else { return .array(redact(arguments: words).map { .string($0) }) }
            return .array(elements.map { redact(json: $0, judgingNames: judgingNames) })
        case .null, .bool, .number: return json
        }
    }

    /// The secrets in an argument vector, to search for in the program's output.
    package static func secrets(inArguments arguments: [String]) -> [String] {
        arguments.indices.flatMap { index in
            let bytes = Array(arguments[index].utf8)
            return SecretScanner.secrets(inArgument: index, of: arguments).map { String(decoding: bytes[$0], as: UTF8.self) }
        }
    }

    /// - Returns: nil if there is nothing to replace.
    private func replacing(_ found: [Range<Int>], in bytes: [UInt8]) -> String? {
        var ranges = found
        for start in known.isEmpty ? 0..<0 : bytes.indices {
            if let form = known[bytes[start]]?.first(where: { Self.occurs($0, in: bytes, at: start) }) {
                ranges.append(start..<start + form.bytes.count)
            }
        }
        guard !ranges.isEmpty else { return nil }
        var output: [UInt8] = []
        var position = 0
        for range in ranges.sorted(by: { $0.lowerBound < $1.lowerBound }) {
            if range.lowerBound >= position { output += bytes[position..<range.lowerBound] + Array(Self.mark.utf8) }
            position = max(position, range.upperBound)
        }
        return String(decoding: output + bytes[position...], as: UTF8.self)
    }

    private static func occurs(_ form: (bytes: [UInt8], isWord: Bool), in bytes: [UInt8], at start: Int) -> Bool {
        func isAlphanumeric(_ index: Int) -> Bool {
            bytes.indices.contains(index) && ((48...57).contains(bytes[index]) || (97...122).contains(bytes[index] | 0x20))
        }
        guard bytes[start...].starts(with: form.bytes) else { return false }
        return !form.isWord || ![start, start + form.bytes.count].contains { isAlphanumeric($0 - 1) && isAlphanumeric($0) }
    }

    private static func percentEncoded(_ text: String) -> [UInt8] {
        text.utf8.flatMap { byte -> [UInt8] in
            if SecretScanner.isNameByte(byte) || byte == UInt8(ascii: "~") { return [byte] }
            return Array(((byte < 16 ? "%0" : "%") + String(byte, radix: 16, uppercase: true)).utf8)
        }
    }
}
