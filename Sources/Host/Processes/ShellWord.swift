/// One word for a POSIX shell.
package enum ShellWord {
    /// By bytes: as a `Character`, a quote followed by a combining mark is no quote.
    package static func quoted(_ text: String) -> String {
        let parts = text.utf8.split(separator: UInt8(ascii: "'"), omittingEmptySubsequences: false)
        return "'" + parts.map { String(decoding: $0, as: UTF8.self) }.joined(separator: #"'\''"#) + "'"
    }

    /// For commands that people read.
    package static func quotedIfNeeded(_ text: String) -> String {
        text.allSatisfy { $0.isLetter || $0.isNumber || "@:/._-".contains($0) } ? text : quoted(text)
    }
}
