/// Text from a web page or a word processor can have U+00A0 for a space. It looks the same, but YAML takes it for a letter.
enum NoBreakSpace {
    /// nil unless that line has one outside a comment.
    static func hint(line number: Int, in bytes: some Collection<UInt8>) -> String? {
        let lines = bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        guard lines.indices.contains(number - 1) else { return nil }
        let text: String = String(decoding: lines[number - 1], as: UTF8.self)
        let scalars: [Unicode.Scalar] = text.unicodeScalars.prefix { $0 != "#" }.filter { $0 != "\u{FEFF}" }
        return scalars.firstIndex(of: "\u{A0}").map {
            "line \(number) has a no-break space (U+00A0) in column \($0 + 1); replace it with a space"
        }
    }
}
