/// The name of a variable, option, header or setting that denotes a secret.
///
/// The last word decides, so `AWS_SECRET_ACCESS_KEY` is one, and `password_encryption` and `auth_token_file` are not.
struct SecretName {
    private static let endings: [String] = [
        "password", "passwd", "passphrase", "secret", "token", "credential", "credentials", "apikey", "accesskey", "secretkey",
        "privatekey", "accountkey", "sshpass",
    ]
    private static let lastWords: Set<String> = ["pass", "pwd", "pw", "key", "sig", "signature", "authorization", "cookie", "salt"]
    /// Ignored at the end of a name: `secret_key_base`, `password_old`.
    private static let qualifiers: Set<String> = ["base", "b", "hex", "old", "new", "previous", "value", "prod", "v"]
    /// Before the last word, these make the name harmless: `--no-password`, `public_key`.
    private static let harmless: Set<String> = ["no", "ask", "public", "idempotency", "fencing", "last", "primary", "foreign", "partition"]
    private static let nonValues: Set<String> = ["", "null", "true", "false", "on", "off", "\"\""]
    /// Placeholders, and paths of files that hold the secret. A base64 secret can begin with a slash, so that alone is not enough.
    private static let references: [String] = [
        Redactor.mark, "(hidden)", "$(", "${", "{{", "/etc/", "/var/", "/run/", "/home/", "/root/", "/opt/", "/usr/", "/srv/", "/mnt/",
    ]

    /// A plain `token` with a numeric value is a fencing token.
    private let allowsNumbers: Bool

    init?(_ name: String) {
        let name = name.lowercased()
        var words = name.utf8.split { $0 < UInt8(ascii: "a") || $0 > UInt8(ascii: "z") }.map { String(decoding: $0, as: UTF8.self) }
        while let last = words.last, Self.qualifiers.contains(last) { words.removeLast() }
        guard let last = words.popLast(), Self.lastWords.contains(last) || Self.endings.contains(where: last.hasSuffix) else { return nil }
        if let before = words.last, Self.harmless.contains(before), ["key", "token"].contains(last) || ["no", "ask"].contains(before) {
            return nil
        }
        guard name != "key" else { return nil }
        allowsNumbers = name == "token"
    }

    func hides(_ value: String) -> Bool {
        if allowsNumbers, value.utf8.allSatisfy({ "0123456789.:,;/)".utf8.contains($0) }) { return false }
        return Self.isLiteral(value)
    }

    /// False for what only refers to a secret: `$PGPASSWORD`, `{node}`, `/etc/key`.
    static func isLiteral(_ value: String) -> Bool {
        if nonValues.contains(value) || references.contains(where: value.hasPrefix) { return false }
        if value.hasPrefix("$"), value.dropFirst().allSatisfy({ $0.isUppercase || $0 == "_" }) { return false }
        return !(value.hasPrefix("{") && value.hasSuffix("}") && value.dropFirst().dropLast().allSatisfy { $0.isLowercase || $0 == "_" })
    }
}
