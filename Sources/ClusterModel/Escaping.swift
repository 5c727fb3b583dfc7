extension StringProtocol {
    /// Puts `escape` before each of the ASCII characters in `special`; nil doubles them.
    ///
    /// It works on bytes, as the programs that read the result do. As a `Character`, a quote followed by a combining mark is no quote.
    package func escaping(_ special: String, with escape: Unicode.Scalar? = nil) -> String {
        let bytes: [UInt8] = utf8.flatMap { special.utf8.contains($0) ? [escape.map(UInt8.init(ascii:)) ?? $0, $0] : [$0] }
        return String(decoding: bytes, as: UTF8.self)
    }
}
