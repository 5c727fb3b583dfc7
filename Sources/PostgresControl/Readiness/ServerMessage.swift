/// PostgreSQL's messages about its configuration files.
enum ServerMessage {
    /// Cuts off the word that a message quotes from a file: it may be part of a password, or an LDAP or RADIUS secret.
    static func withoutQuotedWord(text: Substring) -> Substring {
        let end: Substring.Index? = text.firstRange(of: ", near token")?.lowerBound ?? text.firstRange(of: "name=value format")?.upperBound
        return text[..<(end ?? text.endIndex)]
    }
}
