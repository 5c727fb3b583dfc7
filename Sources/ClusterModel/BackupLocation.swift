/// Where backups are stored, as written after `--dir`, `--copy-to` or in `backup.copy_to`.
///
/// As for `scp` and `rclone`, a colon before the first slash makes a location remote. Such a text is never used as a directory.
package enum BackupLocation: Sendable, Hashable {
    case directory(String)
    case remote(Remote)
    /// `-`
    case standardStream

    package struct Remote: Sendable, Hashable {
        package enum Service: Sendable, Hashable {
            case s3
            case sftp(user: String?, host: String, port: Int?)
            /// A remote from rclone's configuration.
            case configured(name: String)
        }
        /// As the operator wrote it. Invariant: contains no credentials.
        package let text: String
        package let service: Service
        /// For S3 it begins with the bucket.
        package let path: String
        /// From the URL's query, under rclone's option names.
        package var options: [String: String] = [:]
    }

    package static let forms: String = "a directory, s3://BUCKET/PATH, sftp://USER@HOST/PATH, USER@HOST:PATH or RCLONE-REMOTE:PATH"
    private static let optionNames: [String: [String]] = [
        "s3": ["endpoint", "region", "provider", "profile", "storage_class", "server_side_encryption"],
        "sftp": ["key_file", "known_hosts_file"],
    ]

    /// - Throws: `.usage`. The error never repeats the text, which may contain a password.
    package init(parsing text: String) throws(BastionError) {
        guard !text.isEmpty, !text.utf8.contains(where: { $0 < 0x20 }) else { throw Self.invalid("it is empty or has a control character") }
        guard Self.isRemote(text) else {
            self = text == "-" ? .standardStream : .directory(text)
            return
        }
        let head = text.prefix { $0 != ":" }
        let rest = text.dropFirst(head.count + 1)
        if rest.hasPrefix("//") {
            self = .remote(try Self.url(text, scheme: head.lowercased(), rest: rest.dropFirst(2)))
        } else if head.contains("@") {
            let hostEnd = head.contains("[") ? text.firstIndex(of: "]") : nil
            guard let colon = text[(hostEnd ?? head.endIndex)...].firstIndex(of: ":") else { throw Self.invalid("the path is missing") }
            self = .remote(Remote(text: text, service: try Self.server(text[..<colon]), path: Self.sftpPath(text[colon...].dropFirst())))
        } else {
            guard !rest.prefix(while: { $0 != "/" }).contains("@") else { throw Self.credentialsRefused }
            guard Self.isName(head) else { throw Self.invalid("the text before the colon is not the name of an rclone remote") }
            self = .remote(Remote(text: text, service: .configured(name: String(head)), path: String(rest)))
        }
    }

    package static func isRemote(_ text: String) -> Bool { text.prefix { $0 != "/" }.contains(":") }

    /// Whether the text is `scheme://...` or `user@host:...`, which nobody means as a local path.
    package static func isURL(_ text: String) -> Bool {
        isRemote(text) && (text.drop { $0 != ":" }.hasPrefix(":/") || text.prefix { $0 != ":" }.contains("@"))
    }

    private static func url(_ text: String, scheme: String, rest: Substring) throws(BastionError) -> Remote {
        guard let allowed = optionNames[scheme] else {
            throw invalid("only the URL schemes s3 and sftp are supported; for other services configure an rclone remote")
        }
        guard Redactor().redact(text: text) == text else { throw credentialsRefused }
        let address = rest.prefix { $0 != "?" }
        var options: [String: String] = [:]
        for field in rest.dropFirst(address.count + 1).split(separator: "&") {
            let parts = field.split(separator: "=", maxSplits: 1).map(String.init)
            guard parts.count == 2, allowed.contains(parts[0]) else {
                throw invalid("the query of an \(scheme) URL takes NAME=VALUE with the names \(allowed.joined(separator: ", "))")
            }
            options[parts[0]] = parts[1]
        }
        let authority = address.prefix { $0 != "/" }
        if scheme == "sftp" {
            return Remote(text: text, service: try server(authority), path: sftpPath(address[authority.endIndex...]), options: options)
        }
        guard isName(authority) else { throw invalid("s3:// must be followed by a bucket; name the server with ?endpoint=URL") }
        return Remote(text: text, service: .s3, path: String(address), options: options)
    }

    /// `[USER@]HOST[:PORT]`, with an IPv6 address in brackets.
    private static func server(_ authority: Substring) throws(BastionError) -> Remote.Service {
        let user = authority.lastIndex(of: "@").map { authority[..<$0] }
        guard user?.contains(":") != true else { throw credentialsRefused }
        var host = authority.dropFirst(user.map { $0.count + 1 } ?? 0)
        var port: Int?
        if !host.hasSuffix("]"), let colon = host.lastIndex(of: ":") {
            guard let number = UInt16(host[colon...].dropFirst()), number > 0 else { throw invalid("the port is not from 1 to 65535") }
            (host, port) = (host[..<colon], Int(number))
        }
        guard user?.isEmpty != true, isName(host) || host.hasPrefix("[") && host.hasSuffix("]") else {
            throw invalid("the user or host name is missing or malformed")
        }
        return .sftp(user: user.map(String.init), host: String(host), port: port)
    }

    /// SFTP has no `~`: a relative path starts in the home directory.
    private static func sftpPath(_ path: Substring) -> String {
        let parts = path.split(separator: "/")
        return parts.first == "~" ? parts.dropFirst().joined(separator: "/") : String(path)
    }

    private static func isName(_ text: Substring) -> Bool {
        !text.isEmpty && !text.hasPrefix("-") && text.utf8.allSatisfy(SecretScanner.isNameByte)
    }

    private static func invalid(_ reason: String) -> BastionError {
        BastionError(.usage, "invalid backup location: \(reason)", hint: "use \(forms); write ./NAME for a directory with a colon")
    }

    private static let credentialsRefused: BastionError = BastionError(
        .usage, "invalid backup location: it contains credentials, which would be visible in the process list",
        hint: "use ~/.aws/credentials or AWS_* variables for S3, an SSH key for SFTP, or a configured rclone remote")
}
