import ClusterModel

/// The lines of a file in the format of `postgresql.conf`. They are kept as bytes, so an edit leaves the other lines as they are, in
/// whatever encoding and with whatever line ends.
///
/// - Source: PostgreSQL source, `guc-file.l`.
package struct SettingsText: Sendable {
    package struct Line: Sendable {
        let bytes: ArraySlice<UInt8>

        /// Without white space around it.
        package var text: String { String(decoding: bytes, as: UTF8.self).trimmedLine }

        /// Of `name = value`, `name value` or `name 'value'`. The name is in lower case.
        package var setting: (name: String, value: String)? { assignment.map { ($0.name.lowercased(), $0.value) } }

        /// With the name as it is written.
        package var assignment: (name: String, value: String)? {
            let start = bytes.drop(while: Self.isSpace)
            let name = start.prefix { $0 >= 0x80 || Character(UnicodeScalar($0)).isLetter || "0123456789_.-".utf8.contains($0) }
            guard !name.isEmpty else { return nil }
            let rest = start.dropFirst(name.count).drop { Self.isSpace($0) || $0 == UInt8(ascii: "=") }
            let value =
                rest.first == SettingsText.quote
                ? Self.unquoted(rest.dropFirst()) : Array(rest.prefix { !Self.isSpace($0) && $0 != UInt8(ascii: "#") })
            return (String(decoding: name, as: UTF8.self), String(decoding: value, as: UTF8.self))
        }

        private static func isSpace(_ byte: UInt8) -> Bool { " \t\r".utf8.contains(byte) }

        /// Up to the closing quote.
        private static func unquoted(_ bytes: ArraySlice<UInt8>) -> [UInt8] {
            var value: [UInt8] = []
            var rest = bytes
            while let byte = rest.popFirst() {
                if byte == SettingsText.backslash {
                    value += escaped(&rest).map { [$0] } ?? []
                } else if byte == SettingsText.quote {
                    guard rest.popFirst() == SettingsText.quote else { break }
                    value.append(byte)
                } else {
                    value.append(byte)
                }
            }
            return value
        }

        /// Takes what follows a backslash: up to three octal digits, a letter for a control character, or any byte for itself.
        private static func escaped(_ rest: inout ArraySlice<UInt8>) -> UInt8? {
            let digits = rest.prefix(3).prefix { (UInt8(ascii: "0")...UInt8(ascii: "7")).contains($0) }
            guard digits.isEmpty else {
                rest = rest.dropFirst(digits.count)
                return digits.reduce(0) { $0 &* 8 &+ ($1 - UInt8(ascii: "0")) }
            }
            guard let byte = rest.popFirst() else { return nil }
            return zip("bfnrt".utf8, [8, 12, 10, 13, 9] as [UInt8]).first { $0.0 == byte }?.1 ?? byte
        }
    }

    fileprivate static let quote: UInt8 = UInt8(ascii: "'")
    fileprivate static let backslash: UInt8 = UInt8(ascii: "\\")
    private static let lineFeed: UInt8 = UInt8(ascii: "\n")

    package private(set) var lines: [Line]

    package init(bytes: [UInt8]) {
        lines = bytes.split(separator: Self.lineFeed, omittingEmptySubsequences: false).map { Line(bytes: $0) }
        if lines.last?.bytes.isEmpty == true { lines.removeLast() }
    }

    package init(_ text: String) { self.init(bytes: Array(text.utf8)) }

    /// A missing file is empty.
    package init(file: String) throws(BastionError) { self.init(bytes: try Files.readBytes(file) ?? []) }

    /// Every line ends with a line feed.
    package var bytes: [UInt8] { lines.flatMap { $0.bytes + [Self.lineFeed] } }

    package var names: Set<String> { Set(lines.compactMap { $0.setting?.name }) }

    /// The last value, which is the one that counts. Included files are not read.
    package func value(of name: String) -> String? { lines.compactMap(\.setting).last { $0.name == name }?.value }

    package mutating func append(line: String) { lines.append(Line(bytes: Array(line.utf8)[...])) }
    package mutating func deleteLines(where isDeleted: (Line) -> Bool) { lines.removeAll(where: isDeleted) }
    package mutating func delete(settings names: Set<String>) { deleteLines { $0.setting.map { names.contains($0.name) } ?? false } }
    package mutating func deleteEmptyLinesAtEnd() { while lines.last?.bytes.isEmpty == true { lines.removeLast() } }

    /// Writes the file, with its present mode, if `change` has changed anything.
    package static func edit(file: String, change: (inout SettingsText) -> Void) throws(BastionError) {
        let before = try SettingsText(file: file)
        var after = before
        change(&after)
        guard after.bytes != before.bytes else { return }
        try DurableFiles.write(after.bytes, to: file, mode: FileStatus(of: file).map { $0.permissions & 0o777 } ?? 0o600)
    }

    /// A value as PostgreSQL reads it back. NUL cannot be part of one, and is dropped.
    package static func quoted(_ value: String) -> String {
        let escaped = value.escaping("'\\").utf8.flatMap { (byte: UInt8) -> [UInt8] in
            byte == 0 ? [] : byte == lineFeed ? Array("\\n".utf8) : byte == UInt8(ascii: "\r") ? Array("\\r".utf8) : [byte]
        }
        return "'" + String(decoding: escaped, as: UTF8.self) + "'"
    }
}
