import ClusterModel

/// Turns the records of `pg_hba.conf` into rules, with PostgreSQL's own messages. What depends on how the server was built, and the
/// values of most options, are left to PostgreSQL.
///
/// - Source: PostgreSQL, `parse_hba_line` in `hba.c`.
package struct HBAParser {
    private static let certificateOptions: Set<String> = ["clientcert", "clientname"]
    /// Method -> its options.
    private static let methods: [String: Set<String>] = [
        "trust": [], "reject": [], "password": [], "md5": [], "scram-sha-256": [], "bsd": [], "ident": ["map"], "peer": ["map"],
        "cert": ["map"], "pam": ["pamservice", "pam_use_hostname"], "gss": ["map", "krb_realm", "include_realm"],
        "sspi": ["map", "krb_realm", "include_realm", "compat_realm", "upn_username"],
        "radius": ["radiusservers", "radiussecrets", "radiusidentifiers", "radiusports"],
        "oauth": ["map", "issuer", "scope", "validator", "delegate_ident_mapping"],
        "ldap": [
            "ldapurl", "ldaptls", "ldapscheme", "ldapserver", "ldapport", "ldapbinddn", "ldapbindpasswd", "ldapsearchattribute",
            "ldapsearchfilter", "ldapbasedn", "ldapprefix", "ldapsuffix",
        ],
    ]

    private let record: AuthFile.Record
    private let context: AuthContext
    private var fields: ArraySlice<[AuthFile.Token]>

    /// All rules, `local` ones included. The first error ends it, as PostgreSQL rejects the whole file.
    package static func rules(text: String, path: String, context: AuthContext) throws(BastionError) -> [AccessRule] {
        let origin: (Int) -> AccessRule.Origin = ManagedBlock.origins(in: text)
        return try AuthFile(text: text, path: path, context: context).records.map { record throws(BastionError) in
            var parser: HBAParser = HBAParser(record: record, context: context, fields: record.fields[...])
            return try parser.rule(origin: origin(record.outerLine))
        }
    }

    private mutating func rule(origin: AccessRule.Origin) throws(BastionError) -> AccessRule {
        let type: String = try single("connection type").text
        guard let kind = RuleScope.Kind(rawValue: type) else { throw record.problem("invalid connection type \"\(shown(type))\"") }
        let databases: [RuleName] = try list("database specification").map { database($0) }
        let users: [RuleName] = try list("role specification").map { user($0) }
        let address: RuleAddress = kind == .local ? .all : try address()
        let method: String = try method(for: kind)
        return AccessRule(
            path: record.path, line: record.line, origin: origin, scope: RuleScope(kind: kind, databases: databases, users: users),
            address: address, method: method, options: try options(of: method, for: kind))
    }

    /// A misplaced option may be a password.
    private func shown(_ token: String) -> String { String(token.prefix { $0 != "=" }) }

    private mutating func list(_ what: String) throws(BastionError) -> [AuthFile.Token] {
        guard let field = fields.popFirst() else { throw record.problem("end-of-line before \(what)") }
        return field
    }

    private mutating func single(_ what: String) throws(BastionError) -> AuthFile.Token {
        let field: [AuthFile.Token] = try list(what)
        guard field.count == 1 else { throw record.problem("multiple values specified for \(what)") }
        return field[0]
    }

    private func database(_ token: AuthFile.Token) -> RuleName {
        switch token.isQuoted ? "" : token.text {
        case "all": .all
        case "sameuser": .sameUser
        case "samerole", "samegroup": .sameRole
        case "replication": .replication
        default: name(token)
        }
    }

    private func user(_ token: AuthFile.Token) -> RuleName {
        guard !token.isQuoted else { return name(token) }
        if token.text.unicodeScalars.first == "+" { return .members(of: String(token.text.unicodeScalars.dropFirst())) }
        return token.text == "all" ? .all : name(token)
    }

    private func name(_ token: AuthFile.Token) -> RuleName {
        guard context.version.hasExtendedAccessRules, token.text.unicodeScalars.first == "/" else { return .literal(token.text) }
        return .pattern(NamePattern(String(token.text.unicodeScalars.dropFirst())))
    }

    private mutating func address() throws(BastionError) -> RuleAddress {
        let token: AuthFile.Token = try single("IP address specification")
        switch token.isQuoted ? "" : token.text {
        case "all": return .all
        case "samehost": return .local(keyword: token.text, networks: context.interfaces.map { IPNetwork(host: $0.host) })
        case "samenet": return .local(keyword: token.text, networks: context.interfaces.map(\.network))
        default: break
        }
        let parts: [Substring] = token.text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        guard let bytes = AddressText.lenientBytes(of: parts[0]) else {
            guard parts.count == 1 else { throw record.problem("specifying both host name and CIDR mask is invalid: \"\(token.text)\"") }
            return .hostName(token.text)
        }
        if parts.count == 2 {
            guard let prefix = Int(parts[1]), let network = IPNetwork(address: bytes, prefix: prefix) else {
                throw record.problem("invalid CIDR mask in address \"\(token.text)\"")
            }
            return .network(network)
        }
        let text: String = try single("netmask specification").text
        guard let mask = AddressText.lenientBytes(of: text[...]) else { throw record.problem("invalid IP mask \"\(shown(text))\"") }
        guard let network = IPNetwork(address: bytes, mask: mask) else { throw record.problem("IP address and mask do not match") }
        return .network(network)
    }

    private mutating func method(for kind: RuleScope.Kind) throws(BastionError) -> String {
        let method: String = try single("authentication method").text
        guard HBAParser.methods[method] != nil, !context.version.missingLoginMethods.contains(method) else {
            throw record.problem("invalid authentication method \"\(shown(method))\"")
        }
        if method == "gss", kind == .local { throw record.problem("gssapi authentication is not supported on local sockets") }
        if method == "peer", kind != .local { throw record.problem("peer authentication is only supported on local sockets") }
        if method == "cert", kind != .hostssl { throw record.problem("cert authentication is only supported on hostssl connections") }
        return method
    }

    private func options(of method: String, for kind: RuleScope.Kind) throws(BastionError) -> [String] {
        try fields.joined().map { token throws(BastionError) in
            guard token.text.utf8.contains(UInt8(ascii: "=")) else {
                throw record.problem("authentication option not in name=value format")
            }
            let name: String = String(token.text.unicodeScalars.prefix { $0 != "=" })
            if HBAParser.certificateOptions.contains(name) {
                guard kind == .hostssl else { throw record.problem("\(name) can only be configured for \"hostssl\" rows") }
                let valid: [String] = ["clientcert=verify-ca", "clientcert=verify-full", "clientname=CN", "clientname=DN"]
                guard valid.contains(token.text) else { throw record.problem("invalid value for \(name)") }
            } else if HBAParser.methods[method]?.contains(name) != true {
                throw record.problem("authentication option \"\(name)\" is not valid for authentication method \"\(method)\"")
            }
            return token.text
        }
    }
}

/// One record of `pg_ident.conf`.
///
/// - Source: PostgreSQL, `parse_ident_line` in `hba.c`.
package struct IdentMapping: Sendable, Hashable, Codable {
    package var map: String
    package var systemUser: String
    package var databaseUser: String

    package static func all(text: String, path: String, context: AuthContext) throws(BastionError) -> [IdentMapping] {
        try AuthFile(text: text, path: path, context: context).records.map { record throws(BastionError) in
            guard record.fields.count >= 3 else { throw record.problem("missing entry at end of line") }
            guard record.fields.prefix(3).allSatisfy({ $0.count == 1 }) else { throw record.problem("multiple values in ident field") }
            return IdentMapping(map: record.fields[0][0].text, systemUser: record.fields[1][0].text, databaseUser: record.fields[2][0].text)
        }
    }
}
