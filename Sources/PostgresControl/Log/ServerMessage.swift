import Host

/// PostgreSQL's messages about its configuration files.
enum ServerMessage {
    /// Cuts off the word that a message quotes from a file: it may be part of a password, or an LDAP or RADIUS secret.
    static func withoutQuotedWord(text: Substring) -> Substring {
        let end: Substring.Index? = text.firstRange(of: ", near token")?.lowerBound ?? text.firstRange(of: "name=value format")?.upperBound
        return text[..<(end ?? text.endIndex)]
    }

    /// In another language it is not known which word that is, so the text ends before the first quotation that is no path.
    static func withoutQuotedWords(translated text: String) -> String {
        let quotes: String = "\"«»„“”「」"
        var shown: String = ""
        var isInPath: Bool = false
        for (character, next) in zip(text.indices, text.indices.dropFirst() + [text.endIndex]).map({ (text[$0], text[$1...]) }) {
            if quotes.contains(character) {
                guard isInPath || next.drop(while: \.isWhitespace).hasPrefix("/") else { break }
                isInPath.toggle()
            }
            if !isInPath, ":：".contains(character) { break }
            shown.append(character)
        }
        return shown.trimmedLine
    }
}
