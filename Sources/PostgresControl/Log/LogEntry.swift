import ClusterModel
import Host

/// One message of PostgreSQL's log, from a line of `stderr`, `csvlog` or `jsonlog`.
struct LogEntry: Sendable, Hashable {
    enum Severity: Sendable { case fatal, log }

    /// Limit: characters of a message that are shown.
    private static let maximumLength: Int = 300

    /// nil for any other.
    var severity: Severity?
    var message: String
    /// `stderr` has neither.
    var sqlState: String?
    var backendType: String?

    /// nil for a line that continues another.
    init?(line: Substring, language: LogLanguage) {
        if line.hasPrefix("{"), let object = JSONValue(parsing: String(line)), let text = object["message"]?.string {
            self.init(level: object["error_severity"]?.string, message: text, language: language)
            (sqlState, backendType) = (object["state_code"]?.string, object["backend_type"]?.string)
        } else if let fields = Self.csvFields(of: line) {
            self.init(level: fields[11], message: fields[13], language: language)
            (sqlState, backendType) = (fields[12], fields.count > 23 ? fields[23] : nil)
        } else if let separator = line.firstRange(of: ":  ") {
            self.init(level: String(line[..<separator.lowerBound]), message: String(line[separator.upperBound...]), language: language)
        } else {
            return nil
        }
    }

    /// - Parameter level: May follow the `log_line_prefix`.
    private init(level: String?, message: String, language: LogLanguage) {
        let level: String = level ?? ""
        severity = ["FATAL", "PANIC", language.fatal].contains(where: level.hasSuffix) ? .fatal : level.hasSuffix("LOG") ? .log : nil
        self.message = message
    }

    /// Without a quoted word of a configuration file, which may be part of a password.
    var text: String { String(ServerMessage.withoutQuotedWord(text: message[...]).prefix(Self.maximumLength)).trimmedLine }

    /// A session was refused or ended, or the WAL receiver gave up. Neither ends the server.
    var isOfSessionOrReceiver: Bool {
        if let backendType {
            return !["postmaster", "startup", "checkpointer"].contains(backendType) || sqlState?.hasPrefix("57P") == true
        }
        let phrases: [String] = [
            "the database system is", "terminating", "WAL receiver", "could not connect to the primary", "could not receive data",
        ]
        return phrases.contains { message.contains($0) }
    }

    /// Source: PostgreSQL manual, "Using CSV-Format Log Output". A message of several lines ends with the first.
    private static func csvFields(of line: Substring) -> [String]? {
        guard line.first?.isNumber == true else { return nil }
        var fields: [[UInt8]] = [[]]
        var isQuoted: Bool = false
        var previous: UInt8 = 0
        for byte in line.utf8 {
            if byte == UInt8(ascii: "\"") {
                isQuoted.toggle()
                if isQuoted, previous == byte { fields[fields.count - 1].append(byte) }
            } else if byte == UInt8(ascii: ","), !isQuoted {
                fields.append([])
            } else {
                fields[fields.count - 1].append(byte)
            }
            previous = byte
        }
        guard fields.count > 13, fields[12].count == 5, !fields[0].contains(UInt8(ascii: "[")) else { return nil }
        return fields.map { String(decoding: $0, as: UTF8.self) }
    }
}
