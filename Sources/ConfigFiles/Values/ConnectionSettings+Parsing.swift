import CLibPQ
import ClusterModel

extension ConnectionSettings {
    /// Why a connection string cannot be used. The reason never quotes a value: it could be the password.
    struct Problem: Error, Sendable, Hashable { let reason: String }

    /// Loads libpq, which takes a third of the time of a short command.
    ///
    /// - Throws: the first thing wrong with `text`.
    init(parsing text: String) throws(Problem) {
        self.init()
        guard !ConnectionSettings.hasAmbiguousLogin(text) else {
            throw Problem(reason: "write \"@\" as %40 and \"?\" as %3F in a user name, password or parameter")
        }
        var message: UnsafeMutablePointer<CChar>?
        defer { PQfreemem(message) }
        guard !text.utf8.contains(0), let parsed = PQconninfoParse(text, &message) else {
            // Safety: libpq's message can quote the password, so only a name is taken from it, and none that may be part of a secret.
            let unknown = message.flatMap { String(cString: $0).prefixMatch(of: /invalid [\w ]+(?:option|parameter:) "([a-z_]+)"/) }
            if let name = unknown?.1, !ConnectionSettings.secretKeys.contains(where: { text.contains($0) }) {
                throw Problem(reason: "the installed libpq knows no connection parameter \"\(name)\"")
            }
            throw Problem(reason: "write keyword=value pairs or a postgresql:// address, with parameters that the installed libpq knows")
        }
        defer { PQconninfoFree(parsed) }
        for option in sequence(first: parsed, next: { $0 + 1 }).lazy.map(\.pointee) {
            guard let key = option.keyword else { break }
            guard let bytes = option.val else { continue }
            guard let value = String(validatingCString: bytes) else { throw Problem(reason: "it is not UTF-8") }
            try set(String(cString: key), value)
        }
    }

    /// libpq ends the login of a URI at the first "@", even within a password or the query. The rest of a secret would become the host.
    private static func hasAmbiguousLogin(_ text: String) -> Bool {
        guard isURI(text) else { return false }
        let authority = text.unicodeScalars.drop { $0 != "/" }.dropFirst(2).prefix { $0 != "/" }
        return authority.drop { $0 != "@" && $0 != "?" }.dropFirst().contains("@")
    }

    static func isURI(_ text: String) -> Bool { ["postgresql://", "postgres://"].contains { text.utf8.starts(with: $0.utf8) } }

    private mutating func set(_ key: String, _ value: String) throws(Problem) {
        switch key {
        case "host" where value.contains(","): throw Problem(reason: "names several hosts; it must name one server")
        case "host": if !value.isEmpty { host = value }
        case "port":
            guard !value.isEmpty else { return }
            guard let port = TCPPort(value) else { throw Problem(reason: "its port is not a number from 1 to 65535") }
            self.port = port
        case "dbname": if !value.isEmpty { database = value }
        case "user": if !value.isEmpty { user = value }
        case "password": if !value.isEmpty { password = Secret(value) }
        default: options[key] = value
        }
    }
}
