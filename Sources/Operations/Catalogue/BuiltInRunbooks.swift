import CEmbedded

/// The shipped runbooks as they were when the program was built.
package enum BuiltInRunbooks {
    /// The texts by file name.
    package static let files: [String: String] = {
        let texts: [String] = String(cString: pgb_runbooks()).utf8.split(separator: 0x0C).map { String(decoding: $0, as: UTF8.self) }
        let namePrefix: String = "  name: "
        let named: [(String, String)] = texts.compactMap { text in
            text.split(separator: "\n").first { $0.hasPrefix(namePrefix) }.map { ("\($0.dropFirst(namePrefix.count)).yaml", text) }
        }
        return Dictionary(named) { first, _ in first }
    }()
}
