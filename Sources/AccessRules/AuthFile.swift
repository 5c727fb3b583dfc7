import ClusterModel

/// What the meaning of `pg_hba.conf` and `pg_ident.conf` depends on besides their text. The shell supplies it.
package struct AuthContext: Sendable {
    /// The default accepts whatever any supported version does.
    package var major: Int = 18
    package var interfaces: [InterfaceAddress] = InterfaceAddress.loopback
    /// The text of a file; nil if it does not exist or cannot be read.
    package var read: @Sendable (_ path: String) -> String? = { _ in nil }
    /// The names of the files in a directory; nil if it cannot be read.
    package var list: @Sendable (_ directory: String) -> [String]? = { _ in nil }

    var version: PostgresVersion { PostgresVersion(major: major) }

    package init() {}
}

/// The records of `pg_hba.conf` or `pg_ident.conf`, with included files expanded.
///
/// - Source: PostgreSQL, `tokenize_auth_file` and `next_token` in `hba.c`.
package struct AuthFile: Sendable {
    struct Token: Sendable, Hashable {
        var text: String
        /// A token that begins with a quote is never a keyword.
        var isQuoted: Bool

        /// Reads back as the same token.
        var written: String {
            guard !isQuoted else { return AuthFile.quoted(text) }
            guard let special = text.unicodeScalars.firstIndex(where: { " \t\r,#\"\\".unicodeScalars.contains($0) }) else { return text }
            let scalars: String.UnicodeScalarView = text.unicodeScalars
            let split: String.Index = scalars[..<special].firstIndex(of: "=").map { scalars.index(after: $0) } ?? special
            return String(scalars[..<split]) + AuthFile.quoted(String(scalars[split...]))
        }
    }

    struct Record: Sendable {
        var path: String
        var line: Int
        /// The line of the outermost file that led to this record.
        var outerLine: Int
        var fields: [[Token]]

        func problem(_ text: String) -> BastionError {
            let hasNoBreakSpace: Bool = fields.joined().contains { !$0.isQuoted && $0.text.unicodeScalars.contains("\u{A0}") }
            let cause: String = hasNoBreakSpace ? "; the line has a no-break space (U+00A0), which does not separate fields" : ""
            return AuthFile.problem(text + cause, path: path, line: line)
        }
    }

    /// PostgreSQL's own limit.
    private static let maximumDepth: Int = 10
    /// Limit: of all files together, because they can include each other many times over.
    private static let maximumBytes: Int = 16 << 20

    private(set) var records: [Record] = []
    private let context: AuthContext
    private var bytesRead: Int = 0

    /// - Parameter path: For messages, and to find included files.
    package init(text: String, path: String, context: AuthContext) throws(BastionError) {
        self.context = context
        records = try read(text: text, path: path, depth: 0)
    }

    /// One line for each record, without comments, includes and differences in spacing. Contains any passwords in options.
    package var canonicalLines: [String] {
        records.map { $0.fields.map { $0.map(\.written).joined(separator: ",") }.joined(separator: " ") }
    }

    /// Without a byte order mark, which PostgreSQL rejects, and with a line feed at the end of every line.
    package static func normalized(_ text: String) -> String {
        var lines: [String] = physicalLines(of: text).map { String(decoding: $0, as: UTF8.self) }
        while lines.last?.isEmpty == true { lines.removeLast() }
        return lines.map { $0 + "\n" }.joined()
    }

    static func quoted(_ text: String) -> String {
        "\"" + String(decoding: text.utf8.flatMap { $0 == UInt8(ascii: "\"") ? [$0, $0] : [$0] }, as: UTF8.self) + "\""
    }

    static func physicalLines(of text: String) -> [ArraySlice<UInt8>] {
        let bytes: [UInt8] = Array(text.utf8)
        return bytes.dropFirst(bytes.starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0)
            .split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
            .map { line in line.dropLast(line.reversed().prefix { $0 == UInt8(ascii: "\r") }.count) }
    }

    private static func problem(_ text: String, path: String, line: Int) -> BastionError {
        BastionError(
            .invalidConfiguration, "line \(line) of \"\(path)\": \(text)", hint: "see the PostgreSQL manual, Client Authentication")
    }

    private mutating func read(text: String, path: String, depth: Int) throws(BastionError) -> [Record] {
        bytesRead += text.utf8.count + 1024
        guard bytesRead <= AuthFile.maximumBytes else { throw AuthFile.problem("the files are too large", path: path, line: 1) }
        let lines: [ArraySlice<UInt8>] = AuthFile.physicalLines(of: text)
        var found: [Record] = []
        var next: Int = 0
        while next < lines.count {
            var record: Record = Record(path: path, line: next + 1, outerLine: next + 1, fields: [])
            var rest: ArraySlice<UInt8> = []
            var isContinued: Bool = true
            while isContinued, next < lines.count {
                isContinued = lines[next].last == UInt8(ascii: "\\")
                rest += lines[next].dropLast(isContinued ? 1 : 0)
                next += 1
            }
            guard !rest.contains(0) else { throw record.problem("the line contains a zero byte") }
            while !rest.isEmpty {
                let field: [Token] = try readField(from: &rest, of: record, depth: depth)
                if !field.isEmpty { record.fields.append(field) }
            }
            if !record.fields.isEmpty { found += try expand(record, depth: depth) }
        }
        return found
    }

    private mutating func readField(from rest: inout ArraySlice<UInt8>, of record: Record, depth: Int) throws(BastionError) -> [Token] {
        var tokens: [Token] = []
        while let token = AuthFile.readToken(from: &rest) {
            if !token.isQuoted, token.text.utf8.count > 1, token.text.utf8.first == UInt8(ascii: "@") {
                let name: String = String(decoding: token.text.utf8.dropFirst(), as: UTF8.self)
                tokens += try include(name, from: record, depth: depth).flatMap { $0.fields.joined() }
            } else {
                tokens.append(token)
            }
            guard rest.first == UInt8(ascii: ",") else { break }
        }
        return tokens
    }

    private static func readToken(from rest: inout ArraySlice<UInt8>) -> Token? {
        func separates(_ byte: UInt8) -> Bool { byte == 0x20 || byte == 0x09 || byte == 0x0D || byte == UInt8(ascii: ",") }
        rest = rest.drop(while: separates)
        var bytes: [UInt8] = []
        var isInQuotes: Bool = false
        var followsClosingQuote: Bool = false
        var isQuoted: Bool = false
        while let byte = rest.first, isInQuotes || !separates(byte) {
            guard isInQuotes || byte != UInt8(ascii: "#") else {
                rest = []
                break
            }
            let isQuote: Bool = byte == UInt8(ascii: "\"")
            if !isQuote || followsClosingQuote { bytes.append(byte) }
            followsClosingQuote = isInQuotes && isQuote && !followsClosingQuote
            if isQuote { isInQuotes.toggle() }
            if isQuote, bytes.isEmpty { isQuoted = true }
            rest.removeFirst()
        }
        return isQuoted || !bytes.isEmpty ? Token(text: String(decoding: bytes, as: UTF8.self), isQuoted: isQuoted) : nil
    }

    private mutating func expand(_ record: Record, depth: Int) throws(BastionError) -> [Record] {
        guard context.version.hasExtendedAccessRules, record.fields.count == 2 else { return [record] }
        let name: String = record.fields[1][0].text
        switch record.fields[0][0].text {
        case "include": return try include(name, from: record, depth: depth)
        case "include_if_exists":
            return context.read(AuthFile.path(of: name, beside: record.path)) == nil ? [] : try include(name, from: record, depth: depth)
        case "include_dir":
            guard !name.isEmpty, let names = context.list(AuthFile.path(of: name, beside: record.path)) else {
                throw record.problem("could not open directory \"\(name)\"")
            }
            var found: [Record] = []
            let files: [String] = names.filter { $0.hasSuffix(".conf") && !$0.hasPrefix(".") }
            for file in files.sorted(by: { $0.utf8.lexicographicallyPrecedes($1.utf8) }) {
                found += try include(name + "/" + file, from: record, depth: depth)
            }
            return found
        default: return [record]
        }
    }

    private mutating func include(_ name: String, from record: Record, depth: Int) throws(BastionError) -> [Record] {
        let path: String = AuthFile.path(of: name, beside: record.path)
        guard depth < AuthFile.maximumDepth else { throw record.problem("could not open file \"\(path)\": maximum nesting depth exceeded") }
        guard let text = context.read(path) else { throw record.problem("could not open file \"\(path)\"") }
        return try read(text: text, path: path, depth: depth + 1).map {
            Record(path: $0.path, line: $0.line, outerLine: record.outerLine, fields: $0.fields)
        }
    }

    private static func path(of name: String, beside file: String) -> String {
        guard !name.hasPrefix("/"), let slash = file.lastIndex(of: "/") else { return name }
        return file[...slash] + name
    }
}
