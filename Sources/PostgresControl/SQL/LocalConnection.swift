import ClusterModel

/// How we connect to our own server: over its unix socket, as superuser by peer authentication (AG23).
enum LocalConnection {
    /// - Parameters:
    ///   - timeout: Of each statement; nil: none, the caller's deadline counts.
    ///   - inherited: A setting that keeps the server's value.
    static func parameters(_ input: PostgresSettingsInput, timeout: Duration? = nil, inheriting inherited: String? = nil) -> [String:
        String]
    {
        var options = DataDirectory.version(input.dataDirectory)?.superuserOptions ?? [:]
        if let inherited { options[inherited] = nil }
        if let timeout { options["statement_timeout"] = "\(timeout.inMilliseconds)" }
        return [
            // A server that we did not start has its socket where its own configuration says.
            "host": DataDirectory.socketDirectory(input.dataDirectory) ?? input.socketDirectory, "port": "\(input.port)",
            "user": input.superuser, "dbname": input.database,
            "application_name": "pgbastion", "options": SessionOptions.text(options), "passfile": ProgramRunner.noPassfile,
            "client_encoding": "UTF8",
            "sslmode": "disable", "gssencmode": "disable",
        ]
    }
}

/// The parameter `options` of a libpq connection.
enum SessionOptions {
    /// For a server whose version is not known yet.
    static let anywhere = text(PostgresVersion.oldest.sessionOptions)

    /// - Source: PostgreSQL manual, "Parameter Key Words": a backslash keeps a space inside a value.
    static func text(_ options: [String: String]) -> String {
        options.sorted { $0.key < $1.key }
            .map { "-c \($0.key)=" + $0.value.escaping(" \\", with: "\\") }
            .joined(separator: " ")
    }
}
