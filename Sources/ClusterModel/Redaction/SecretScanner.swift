/// Finds secrets in text by their context: `NAME=x`, `name: x`, `--name x`, `Bearer x`, `//user:x@`, webhook URLs, private keys.
struct SecretScanner {
    let bytes: [UInt8]

    private static let webhooks: [String] = [
        "hooks.slack.com/services/", "discord.com/api/webhooks/", "hc-ping.com/", "api.telegram.org/bot",
    ]
    /// Options whose value is `user:password`.
    private static let loginOptions: Set<String> = ["-u", "--user", "--proxy-user"]
    private static let authenticationSchemes: Set<String> = ["bearer", "basic", "token", "apikey"]

    /// Byte ranges, in order.
    var secrets: [Range<Int>] {
        var found: [Range<Int>] = []
        var position = 0
        while position < bytes.count {
            let end = skip(from: position, while: Self.isNameByte)
            if end > position, let secret = secret(after: position..<end), !secret.isEmpty {
                found.append(secret)
                position = secret.upperBound
            } else {
                position = max(end, position + 1)
            }
        }
        return found
    }

    /// In an argument vector a value extends to the end of its element, spaces included.
    static func secrets(inArgument index: Int, of arguments: [String]) -> [Range<Int>] {
        let argument = arguments[index]
        let scanner = SecretScanner(bytes: Array(argument.utf8))
        let all = scanner.bytes.indices
        let option = index > 0 ? arguments[index - 1] : ""
        if option.hasPrefix("-"), option.utf8.allSatisfy(isNameByte), !argument.hasPrefix("--") {
            if SecretName(option)?.hides(argument) == true { return [all] }
            if option == "-p", index > 1, arguments[index - 2].hasSuffix("sshpass"), SecretName.isLiteral(argument) { return [all] }
            if loginOptions.contains(option), let password = scanner.password(inLogin: all) { return [password] }
        }
        let equals = scanner.skip(from: 0, while: isNameByte)
        if index > 0, option != "-c", scanner.has("=", at: equals),
            SecretName(scanner.text(0..<equals))?.hides(scanner.text(equals + 1..<all.upperBound)) == true
        {
            return [equals + 1..<all.upperBound]
        }
        return scanner.secrets
    }

    static func isNameByte(_ byte: UInt8) -> Bool {
        (0x61...0x7A).contains(byte | 0x20) || (0x30...0x39).contains(byte) || byte == 0x5F || byte == 0x2D || byte == 0x2E
    }

    // MARK: contexts

    private func secret(after range: Range<Int>) -> Range<Int>? {
        let (start, end) = (range.lowerBound, range.upperBound)
        if has("AGE-SECRET-KEY-", at: start) { return range }
        guard end < bytes.count else { return nil }
        if has("-----BEGIN ", at: start) { return privateKey(from: start) }
        if has("://", at: end) { return secret(inURLFrom: end + 3) }
        let word = text(range)
        let next = skipSpaces(from: end)
        if next > end, word == "Bearer" || word == "bearer" { return literal(value(from: next)) }
        if word == "sshpass", has("-p", at: next) { return literal(value(from: skipSpaces(from: next + 2))) }
        if Self.loginOptions.contains(word) { return password(inLogin: value(from: has("=", at: end) ? end + 1 : next)) }
        guard let value = value(assignedTo: word, at: range) else { return nil }
        return SecretName(word)?.hides(text(value)) == true ? value : nil
    }

    private func value(assignedTo word: String, at name: Range<Int>) -> Range<Int>? {
        let closing = has("\\\"", at: name.upperBound) ? 2 : isOne(of: "\"'", at: name.upperBound) ? 1 : 0
        let separator = skipSpaces(from: name.upperBound + closing)
        let isOption = word.hasPrefix("-")
        guard isOption || isOne(of: "=:'", at: separator), SecretName(word) != nil else { return nil }
        var start = skipSpaces(from: separator + 1)
        if has("=", at: separator), !has("==", at: separator) {
            let before = name.lowerBound - 1
            if isOne(of: "?&", at: before) { return value(from: start, endingAt: "&") }
            // `"--password=two words"`
            if isOption, isOne(of: "\"'", at: before), let end = closingQuote(bytes[before], from: start) { return start..<end }
            return value(from: start)
        }
        if has(":", at: separator) {
            // Without a space it is a host and port or an identifier, unless it is JSON or an HTTP header.
            let isHeader = word.lowercased().hasSuffix("authorization") || word.lowercased().hasPrefix("x-")
            guard start > separator + 1 || closing > 0 || isHeader, !isOne(of: "{[", at: start) else { return nil }
            let first = skip(from: start, while: Self.isNameByte)
            if has(" ", at: first), Self.authenticationSchemes.contains(text(start..<first).lowercased()) {
                start = skipSpaces(from: first)
            }
            return value(from: start, endingAt: closing > 0 ? ",}" : "")
        }
        // `--password x`, the same as a printed list, and SQL's `PASSWORD 'x'`.
        if isOption, has(",", at: separator) { return has("-", at: start) ? nil : value(from: start, endingAt: ",]") }
        return separator > name.upperBound && !has("--", at: separator) ? value(from: separator) : nil
    }

    private func secret(inURLFrom start: Int) -> Range<Int>? {
        if let prefix = Self.webhooks.first(where: { has($0, at: start) }) { return literal(value(from: start + prefix.utf8.count)) }
        let end = skip(from: start) { $0 > 0x20 && !"/?#\"<>".utf8.contains($0) }
        if let at = bytes[start..<end].lastIndex(of: UInt8(ascii: "@")) { return password(inLogin: start..<at) }
        // A password with an unescaped slash, as S3 keys have: what follows the colon is not a port.
        guard !has("[", at: start), let port = password(inLogin: start..<end), Int(text(port)) == nil else { return nil }
        let at = skip(from: end, limit: 256) { $0 > 0x20 && $0 != UInt8(ascii: "@") }
        return has("@", at: at) ? port.lowerBound..<at : nil
    }

    private func password(inLogin login: Range<Int>) -> Range<Int>? {
        bytes[login].firstIndex(of: UInt8(ascii: ":")).flatMap { has("://", at: $0) ? nil : literal($0 + 1..<login.upperBound) }
    }

    private func privateKey(from start: Int) -> Range<Int>? {
        let label = start + "-----BEGIN ".utf8.count
        let body = skip(from: label) { $0 != UInt8(ascii: "-") }
        guard text(label..<body).hasSuffix("PRIVATE KEY") else { return nil }
        return start..<((body..<bytes.count).first { has("-----END ", at: $0) } ?? bytes.count)
    }

    // MARK: values

    /// One shell word. If it is quoted as a whole, the range excludes the quotes.
    private func value(from start: Int, endingAt terminators: String = "") -> Range<Int> {
        if has("\\\"", at: start) {
            return start + 2..<((start + 2..<bytes.count).first { has("\\\"", at: $0) || has("\n", at: $0) } ?? bytes.count)
        }
        var end = start
        while end < bytes.count, bytes[end] > 0x20, !isOne(of: terminators, at: end) {
            guard isOne(of: "\"'", at: end) else {
                end += has("\\", at: end) ? 2 : 1
                continue
            }
            // This quote closes a string that began before the value.
            if end > start, endsWord(at: end + 1) { break }
            let close = closingQuote(bytes[end], from: end + 1)
            if end == start, close.map({ endsWord(at: $0 + 1) }) ?? true {
                return start + 1..<(close ?? skip(from: start) { $0 != 0x0A })
            }
            end = (close ?? end) + 1
        }
        return start..<max(start, min(end, bytes.count))
    }

    private func closingQuote(_ quote: UInt8, from start: Int) -> Int? {
        var position = start
        while position < bytes.count, bytes[position] != 0x0A {
            if bytes[position] == quote { return position }
            position += has("\\", at: position) ? 2 : 1
        }
        return nil
    }

    private func endsWord(at position: Int) -> Bool {
        let next = isOne(of: "\"'", at: position) ? position + 1 : position
        return next >= bytes.count || bytes[next] <= 0x20 || isOne(of: ",;)]}", at: next)
    }

    private func literal(_ range: Range<Int>) -> Range<Int>? { SecretName.isLiteral(text(range)) ? range : nil }

    private func text(_ range: Range<Int>) -> String { String(decoding: bytes[range], as: UTF8.self) }

    private func has(_ text: String, at position: Int) -> Bool { position < bytes.count && bytes[position...].starts(with: text.utf8) }

    private func isOne(of characters: String, at position: Int) -> Bool {
        bytes.indices.contains(position) && characters.utf8.contains(bytes[position])
    }

    private func skipSpaces(from start: Int) -> Int { skip(from: start) { $0 == 0x20 || $0 == 0x09 } }

    private func skip(from start: Int, limit: Int = .max, while matches: (UInt8) -> Bool) -> Int {
        var position = min(start, bytes.count)
        while position < bytes.count, position - start < limit, matches(bytes[position]) { position += 1 }
        return position
    }
}
